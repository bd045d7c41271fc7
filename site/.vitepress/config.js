// The site has the repository's Markdown files as they are. Its sidebar is the manual's index.

import { existsSync, readFileSync } from "node:fs";
import { dirname, join, relative, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { defineConfig } from "vitepress";
import { slugOf } from "../../scripts/heading-slug.js";

const site = fileURLToPath(new URL("..", import.meta.url));
const root = resolve(site, "..");
/** The address under which the repository's files can be read, such as `https://HOST/PATH/blob/main`. */
const sourceUrl = process.env.SITE_SOURCE_URL;

/** @param {string} path @returns {string} the path on the site, where a README is its folder's index */
const pageOf = (path) => path.replace(/(^|\/)README\.md(?=#|$)/, "$1index.md");

/** @returns {import("vitepress").DefaultTheme.SidebarItem[]} a group for each section of the index */
function sidebar() {
  const [, ...sections] = readFileSync(join(root, "docs/README.md"), "utf8").split(/^## /m);
  return sections.map((section, index) => ({
    text: section.split("\n", 1)[0],
    collapsed: index > 1,
    items: Array.from(section.matchAll(/^- \[(.+?)\]\((.+?)\)/gm), ([, text, path]) => ({
      text,
      link: pageOf(join("/docs", path)),
    })),
  }));
}

/**
 * Points links at the site's pages. A link to another file goes to `sourceUrl`, or else becomes text.
 * @param {{ type: string }[]} tokens of one paragraph
 * @param {string} page the Markdown file's path
 */
function adaptLinks(tokens, page) {
  for (const [index, token] of tokens.entries()) {
    const href = token.type === "link_open" ? token.attrGet("href") : "#";
    if (/^(#|\w+:)/.test(href)) {
      continue;
    }
    const target = resolve(dirname(page), href.split("#")[0]);
    if (!existsSync(target)) {
      throw new Error(`${relative(root, page)}: dead link ${href}`);
    }
    if (target.endsWith(".md")) {
      token.attrSet("href", pageOf(href));
    } else if (existsSync(join(target, "README.md"))) {
      token.attrSet("href", join(href, "index.md"));
    } else if (sourceUrl !== undefined) {
      token.attrSet("href", `${sourceUrl}/${relative(root, target)}`);
    } else {
      const end = tokens.slice(index).find(({ type }) => type === "link_close");
      Object.assign(token, { type: "span_open", tag: "span", attrs: [] });
      Object.assign(end, { type: "span_close", tag: "span" });
    }
  }
}

/** @param {import("vitepress").MarkdownRenderer} markdown */
function readAsGitHubDoes(markdown) {
  markdown.core.ruler.before("block", "comments", (state) => {
    state.src = state.src.replace(/^<!--.*-->$/gm, "");
  });
  markdown.core.ruler.push("links", ({ env, tokens }) => {
    for (const { children } of tokens) {
      adaptLinks(children ?? [], env.realPath ?? env.path.replace(/index\.md$/, "README.md"));
    }
  });
  // Vue would evaluate the text between double braces.
  const { code_inline: renderCode } = markdown.renderer.rules;
  markdown.renderer.rules.code_inline = (...args) =>
    renderCode(...args).replace("<code", "<code v-pre");
}

/** The pages lie outside this package, so their imports would not find its Vue. */
const ownVue = {
  name: "own-vue",
  enforce: "pre",
  resolveId(id, _importer, { ssr }) {
    return ssr && /^vue(\/|$)/.test(id) ? { id, external: true } : undefined;
  },
};

export default defineConfig({
  title: "Millrace",
  description: "A Kafka-style log for the JavaScript world",
  base: `${process.env.SITE_BASE_PATH ?? ""}/`,
  srcDir: root,
  srcExclude: ["docs/api/**", "**/testdata/**"],
  rewrites: pageOf,
  // Keeps the list of all pages out of each page.
  metaChunk: true,
  markdown: {
    html: false,
    linkify: false,
    attrs: { disable: true },
    anchor: { slugify: slugOf },
    languageAlias: { cddl: "text", promql: "text" },
    config: readAsGitHubDoes,
  },
  vite: {
    plugins: [ownVue],
    build: { chunkSizeWarningLimit: 2000 },
  },
  themeConfig: {
    nav: [
      { text: "Manual", link: "/docs/" },
      { text: "Changelog", link: "/CHANGELOG" },
    ],
    sidebar: sidebar(),
    search: {
      provider: "local",
      options: {
        detailedView: true,
        // The search covers the pages for users.
        _render: (source, env, markdown) =>
          /^docs\/(?!internals\/|index|README)/.test(env.relativePath)
            ? markdown.render(source, env)
            : "",
        miniSearch: {
          options: {
            // The search matches prefixes, so the "a" of a question would find every page.
            processTerm: (term) => (/^(a|an|the)$/i.test(term) ? null : term.toLowerCase()),
          },
          searchOptions: {
            // A guide explains what a reference only lists.
            boostDocument: (id) => (id.includes("/reference/") ? 0.4 : 1),
          },
        },
      },
    },
  },
});
