// Parts of the page that are loaded when they are needed.

import type { FunctionComponent, JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { Pending } from "./bits.js";

/** A component that shows another one as soon as that is there. */
export function later<Props extends object>(
  load: () => Promise<FunctionComponent<Props>>,
): (props: Props) => JSX.Element {
  let loading: Promise<FunctionComponent<Props>> | undefined;
  let loaded: FunctionComponent<Props> | undefined;
  return function Later(props) {
    const [state, setState] = useState<{ error?: unknown }>({});
    useEffect(() => {
      if (loaded === undefined) {
        loading ??= load();
        loading.then(
          (component) => {
            loaded = component;
            setState({});
          },
          (error: unknown) => {
            // The next visit retries, because the broker may be back.
            loading = undefined;
            setState({ error });
          },
        );
      }
    }, []);
    if (loaded !== undefined) {
      const Component = loaded;
      return <Component {...props} />;
    }
    return <Pending error={state.error} />;
  };
}
