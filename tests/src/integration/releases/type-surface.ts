// The exports of `millrace` with their members, as the TypeScript compiler sees their declarations.
//
// A name is a path of steps: the entry, the export (`type:X` or `value:X`), and then members,
// parameters (`(0)`, `new(0)`), results (`()`), and type arguments of built-in types (`<0>`).
// A recorded path is checked by walking it. A type may therefore move or gain a name, as long as a
// program can still reach the member.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import ts from "typescript";

/** Steps below an export. Deeper members belong to types that are exported themselves. */
const DEPTH_MAX = 5;

/** Returns the declaration file that an `exports` target gives to an ES module on this platform. */
function declarationsOf(target: unknown, platform: string): string {
  if (typeof target === "string") {
    return target.replace(/\.js$/, ".d.ts");
  }
  const conditions = target as Record<string, unknown>;
  const chosen = conditions["types"] ?? conditions[platform] ?? conditions["default"];
  return declarationsOf(chosen, platform);
}

/** Returns the declaration file of each entry that applications import. */
export function entriesOf(root: string): Map<string, string> {
  const entries = new Map<string, string>();
  const folder = join(root, "apps/sdk");
  const { name, exports } = JSON.parse(readFileSync(join(folder, "package.json"), "utf8"));
  for (const [path, target] of Object.entries(exports)) {
    if (path !== "./package.json" && path !== "./internal") {
      const [node, browser] = [declarationsOf(target, "node"), declarationsOf(target, "browser")];
      entries.set(name + path.slice(1), join(folder, node));
      if (browser !== node) {
        entries.set(`${name + path.slice(1)}#browser`, join(folder, browser));
      }
    }
  }
  return entries;
}

export function programOf(paths: readonly string[]): ts.Program {
  const options = {
    module: ts.ModuleKind.NodeNext,
    lib: ["lib.esnext.d.ts"],
    types: [],
    strict: true,
  };
  return ts.createProgram(paths, options);
}

const isOurs = (node: ts.Node): boolean =>
  !node.getSourceFile().fileName.includes("/node_modules/");

export function isPublicMember(member: ts.Symbol): boolean {
  const isHidden = (declaration: ts.Declaration): boolean =>
    !isOurs(declaration) ||
    (ts.getCombinedModifierFlags(declaration) & ts.ModifierFlags.Private) !== 0 ||
    ts.getJSDocTags(declaration).some(({ tagName }) => tagName.text === "internal");
  return !/^(#|prototype$)/.test(member.name) && !(member.declarations ?? []).some(isHidden);
}

/** The text of a constant, such as an example in a table of settings, is a value and not a name. */
const isConstantText = (path: readonly string[], step: string): boolean =>
  step.startsWith('"') &&
  path[1]?.startsWith("value:") === true &&
  !path.some((each) => each.endsWith(")"));

/** The steps that lead on from one place, each with the types that it may reach. */
type Steps = Map<string, ts.Type[]>;

export class TypeSurface {
  readonly #checker: ts.TypeChecker;
  readonly #entries = new Map<string, Steps>();
  readonly #exportedTypes = new Set<ts.Symbol>();
  readonly #steps = new Map<ts.Type, Steps>();

  /** @param root a built checkout */
  constructor(root: string) {
    const entries = entriesOf(root);
    const program = programOf([...entries.values()]);
    this.#checker = program.getTypeChecker();
    for (const [entry, path] of entries) {
      const file = program.getSourceFile(path);
      const module = file && this.#checker.getSymbolAtLocation(file);
      if (module === undefined) {
        throw new Error(
          `cannot read the entry ${entry}: ${path} is missing; build the checkout first`,
        );
      }
      this.#entries.set(entry, this.#exportsOf(module));
    }
  }

  /** Returns every path. The members of an exported type appear only under that type. */
  paths(): string[][] {
    const paths: string[][] = [];
    const visit = (path: string[], types: readonly ts.Type[], above: readonly ts.Type[]): void => {
      paths.push(path);
      const isExport = path.length === 2;
      const open = types
        .flatMap((type) => (isExport || !this.#isExported(type) ? this.#variantsOf(type) : []))
        .filter((type) => !above.includes(type) && (isExport || !this.#isExported(type)));
      if (path.length < 2 + DEPTH_MAX) {
        for (const [step, next] of this.#stepsFrom(open)) {
          if (!isConstantText(path, step)) {
            visit([...path, step], next, [...above, ...open]);
          }
        }
      }
    };
    for (const [entry, exports] of this.#entries) {
      for (const [name, types] of exports) {
        // The browser entry repeats the types of the main one.
        visit([entry, name], entry.endsWith("#browser") ? [] : types, []);
      }
    }
    return paths;
  }

  /** Returns whether a program can still follow this path. */
  has([entry = "", name = "", ...steps]: readonly string[]): boolean {
    let types = this.#entries.get(entry)?.get(name);
    for (const step of steps) {
      types = types && this.#stepsFrom(types.flatMap((type) => this.#variantsOf(type))).get(step);
    }
    return types !== undefined;
  }

  #exportsOf(module: ts.Symbol): Steps {
    const checker = this.#checker;
    const exports: Steps = new Map();
    for (const exported of checker.getExportsOfModule(module)) {
      const symbol =
        exported.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported;
      const isTypeOnly =
        exported.declarations?.some(ts.isTypeOnlyImportOrExportDeclaration) === true;
      if (symbol.flags & ts.SymbolFlags.Type) {
        this.#exportedTypes.add(symbol);
        exports.set(`type:${exported.name}`, [checker.getDeclaredTypeOfSymbol(symbol)]);
      }
      if (symbol.flags & ts.SymbolFlags.Value && !isTypeOnly) {
        exports.set(`value:${exported.name}`, [checker.getTypeOfSymbol(symbol)]);
      }
    }
    return exports;
  }

  #isExported({ aliasSymbol, symbol }: ts.Type): boolean {
    return (
      (aliasSymbol !== undefined && this.#exportedTypes.has(aliasSymbol)) ||
      this.#exportedTypes.has(symbol)
    );
  }

  #variantsOf(type: ts.Type): ts.Type[] {
    return type.isUnion() ? type.types : [type];
  }

  #stepsFrom(types: readonly ts.Type[]): Steps {
    const merged: Steps = new Map();
    for (const type of types) {
      const steps = this.#steps.get(type) ?? this.#stepsOf(type);
      this.#steps.set(type, steps);
      for (const [step, next] of steps) {
        merged.set(step, [...(merged.get(step) ?? []), ...next]);
      }
    }
    return merged;
  }

  #stepsOf(type: ts.Type): Steps {
    const checker = this.#checker;
    const steps: Steps = new Map();
    const add = (step: string, next: ts.Type): void =>
      void steps.set(step, [...(steps.get(step) ?? []), next]);
    if (type.isStringLiteral() && /^[\w.-]+$/.test(type.value)) {
      steps.set(`"${type.value}"`, []);
    }
    const parts = type.isIntersection() ? type.types : [type];
    if (!parts.every(({ flags }) => flags & ts.TypeFlags.Object)) {
      return steps;
    }
    const isReference = ((type as ts.ObjectType).objectFlags & ts.ObjectFlags.Reference) !== 0;
    if (isReference && type.symbol?.declarations?.some(isOurs) !== true) {
      const [first] = checker.getTypeArguments(type as ts.TypeReference);
      if (first !== undefined) {
        add("<0>", first);
      }
      return steps;
    }
    for (const member of checker.getPropertiesOfType(type).filter(isPublicMember)) {
      // The compiler numbers symbol keys: `__@asyncIterator@17`.
      add(
        member.name.replace(/^__@(\w+)@\d+$/, "[$1]").replaceAll(" ", "_"),
        checker.getTypeOfSymbol(member),
      );
    }
    const signatures = { "": type.getCallSignatures(), new: type.getConstructSignatures() };
    for (const [prefix, overloads] of Object.entries(signatures)) {
      for (const signature of overloads) {
        add(`${prefix}()`, signature.getReturnType());
        for (const [index, parameter] of signature.parameters.entries()) {
          add(`${prefix}(${index})`, checker.getTypeOfSymbol(parameter));
        }
      }
    }
    return steps;
  }
}
