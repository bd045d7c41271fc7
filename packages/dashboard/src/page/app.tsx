// The frame around every view: where one can go, whether the broker answers, how the page looks.

import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { isLoginNeeded, userName } from "./data/cluster.js";
import { isUtc } from "./data/format.js";
import { keysOf } from "./data/keys.js";
import { go, link, route } from "./data/router.js";
import { store, stored } from "./data/stored.js";
import { Button, Empty, Notes } from "./ui/bits.js";
import { Icon, type IconName, Logo } from "./ui/icons.js";
import { later } from "./ui/later.js";
import { PageState } from "./ui/page-state.js";
import { Overview } from "./views/overview/overview.js";

/** These views load after the first paint, so that the first page stays small. */
const AccessView = later(async () => (await import("./access/access.js")).AccessView);
const ClusterView = later(async () => (await import("./cluster/cluster-tabs.js")).ClusterView);
const StreamsView = later(async () => (await import("./streams/streams.js")).StreamsView);
const Account = later(async () => (await import("./login/account.js")).Account);
const DeadLettersView = later(
  async () => (await import("./views/dead-letters/dead-letters.js")).DeadLettersView,
);
const GroupView = later(async () => (await import("./views/groups/group.js")).GroupView);
const GroupsView = later(async () => (await import("./views/groups/groups.js")).GroupsView);
const QueuesView = later(async () => (await import("./queues/queues.js")).QueuesView);
const Login = later(async () => (await import("./login/login.js")).Login);
const MirrorsView = later(async () => (await import("./views/mirrors.js")).MirrorsView);
const SubjectsView = later(async () => (await import("./schemas/subjects.js")).SubjectsView);
const SubjectView = later(async () => (await import("./schemas/subject.js")).SubjectView);
const TopicsView = later(async () => (await import("./views/topics/topics.js")).TopicsView);
const TopicView = later(async () => (await import("./views/topics/topic.js")).TopicView);
const Help = later(async () => (await import("./views/help.js")).Help);
const Jump = later(async () => (await import("./views/jump.js")).Jump);

const places = [
  ["Overview", [], "g o"],
  ["Topics", ["topics"], "g t"],
  ["Groups", ["groups"], "g g"],
  ["Queues", ["queues"], "g q"],
  ["Dead letters", ["dead-letters"], "g d"],
  ["Streams", ["streams"], "g r"],
  ["Schemas", ["schemas"], "g s"],
  ["Mirrors", ["mirrors"], "g m"],
  ["Cluster", ["cluster"], "g c"],
  ["Access", ["access"], "g a"],
] as const;

function View(): JSX.Element {
  const [place, name, ...rest] = route.value.path;
  switch (place) {
    case undefined:
      return <Overview />;
    case "topics":
      return name === undefined ? (
        <TopicsView />
      ) : (
        <TopicView key={name} topic={name} rest={rest} />
      );
    case "groups":
      return name === undefined ? <GroupsView /> : <GroupView key={name} groupId={name} />;
    case "queues":
      return <QueuesView groupId={name} rest={rest} />;
    case "dead-letters":
      return <DeadLettersView key={name} topic={name} />;
    case "schemas":
      return name === undefined ? <SubjectsView /> : <SubjectView key={name} subject={name} />;
    case "mirrors":
      return <MirrorsView />;
    case "cluster":
      return <ClusterView tab={name} />;
    case "streams":
      return <StreamsView name={name} />;
    case "access":
      return <AccessView tab={name} user={rest[0]} />;
    default:
      return (
        <Empty title="There is no such page">
          <p>
            <a href={link([])}>Begin at the overview</a>
          </p>
        </Empty>
      );
  }
}

export function App(): JSX.Element {
  const [dialog, setDialog] = useState<"jump" | "help">();
  useEffect(() => {
    const onKey = (event: KeyboardEvent): void => {
      if (event.key.toLowerCase() === "k" && (event.ctrlKey || event.metaKey)) {
        event.preventDefault();
        setDialog("jump");
      }
    };
    addEventListener("keydown", onKey);
    const leave = keysOf({
      "/": ["Search", () => document.getElementById("search")?.focus()],
      "?": ["All keys", () => setDialog("help")],
      ...Object.fromEntries(
        places.map(([label, path, key]) => [key, [label, () => go(link(path))]]),
      ),
    });
    return () => {
      removeEventListener("keydown", onKey);
      leave();
    };
  }, []);
  useEffect(() => {
    const [place = "", name] = route.value.path;
    document.title = [name ?? place.replace(/^./, (first) => first.toUpperCase()), "Millrace"]
      .filter(Boolean)
      .join(" · ");
    setDialog(undefined);
  }, [route.value.path.join("/")]);
  return (
    <>
      <Bar onJump={() => setDialog("jump")} onHelp={() => setDialog("help")} />
      {!isLoginNeeded.value && <PageState />}
      <main>{isLoginNeeded.value ? <Login /> : <View />}</main>
      {dialog === "jump" ? <Jump onClose={() => setDialog(undefined)} /> : null}
      {dialog === "help" ? <Help onClose={() => setDialog(undefined)} /> : null}
      <Notes />
    </>
  );
}

function Bar({
  onJump,
  onHelp,
}: {
  readonly onJump: () => void;
  readonly onHelp: () => void;
}): JSX.Element {
  const here = route.value.path[0] ?? "";
  // A narrow window scrolls the tabs.
  useEffect(() => {
    document
      .querySelector(".bar [aria-current]")
      ?.scrollIntoView({ block: "nearest", inline: "center" });
  }, [here]);
  return (
    <header class="bar">
      <a class="brand" href={link([])} aria-label="Millrace, overview">
        <Logo />
        <b>Millrace</b>
      </a>
      <nav aria-label="Views">
        {places.map(([label, path]) => (
          <a
            key={label}
            href={link(path)}
            aria-current={(path[0] ?? "") === here ? "page" : undefined}
          >
            {label}
          </a>
        ))}
      </nav>
      <div class="tools">
        <button
          type="button"
          class="jump"
          aria-label="Go to…"
          title="Go to… (Ctrl K)"
          onClick={onJump}
        >
          <Icon name="search" />
          <span>Go to…</span>
          <kbd>Ctrl K</kbd>
        </button>
        <Zone />
        <Theme />
        <Button look="bare help" aria-label="Keys" title="Keys (?)" onClick={onHelp}>
          ?
        </Button>
        {userName.value === undefined || isLoginNeeded.value ? null : <Account />}
      </div>
    </header>
  );
}

function Zone(): JSX.Element {
  return (
    <Button
      look="bare zone"
      aria-pressed={isUtc.value}
      title={
        isUtc.value
          ? "Times are in UTC. Show them in your zone"
          : "Times are in your zone. Show them in UTC"
      }
      onClick={() => {
        isUtc.value = !isUtc.value;
        store("utc", isUtc.value ? "yes" : "no");
      }}
    >
      {isUtc.value ? "UTC" : "Local"}
    </Button>
  );
}

const themes: Readonly<Record<string, readonly [next: string, icon: IconName]>> = {
  auto: ["light", "auto"],
  light: ["dark", "sun"],
  dark: ["auto", "moon"],
};

function Theme(): JSX.Element {
  const [theme, setTheme] = useState(stored("theme") ?? "auto");
  useEffect(() => {
    document.documentElement.dataset["theme"] = theme;
    store("theme", theme);
  }, [theme]);
  const [next, icon] = themes[theme] ?? ["auto", "auto"];
  return (
    <Button
      look="bare"
      icon={icon}
      aria-label={`Colours: ${theme}. Change to ${next}`}
      title={`Colours: ${theme}`}
      onClick={() => setTheme(next)}
    />
  );
}
