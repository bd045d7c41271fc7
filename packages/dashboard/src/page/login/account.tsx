// The user's name and the logout, in the top bar.

import type { JSX } from "preact";
import { userName } from "../data/cluster.js";
import { Button } from "../ui/bits.js";
import { logOut } from "./logins.js";

export const Account = (): JSX.Element => (
  <>
    <span class="user" title={userName.value}>
      {userName.value}
    </span>
    <Button look="bare" onClick={logOut}>
      Log out
    </Button>
  </>
);
