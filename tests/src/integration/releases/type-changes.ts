// Compares the exports of a release with today's, as a program of that release uses them: it calls
// the functions and classes, and it both reads and builds values of every other type.

import ts from "typescript";
import { type Mismatch, TypeFlow } from "./type-flow.js";
import { programOf } from "./type-surface.js";

/** The declaration files of one entry. */
export interface EntryPair {
  readonly released: string;
  readonly today: string;
}

export interface TypeChange {
  readonly place: string;
  readonly problem: string;
  /** A type has gained a member or a state, and every call still compiles. */
  readonly isGrowth: boolean;
}

function exportsOf(program: ts.Program, path: string): Map<string, ts.Symbol> {
  const checker = program.getTypeChecker();
  const file = program.getSourceFile(path);
  const module = file && checker.getSymbolAtLocation(file);
  if (module === undefined) {
    throw new Error(`cannot compare the types: ${path} is missing; build the checkout first`);
  }
  const resolved = (symbol: ts.Symbol): ts.Symbol =>
    symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol;
  return new Map(checker.getExportsOfModule(module).map((each) => [each.name, resolved(each)]));
}

/** Returns a module with one constant for each type, so that the type gets its default arguments. */
function probeOf(program: ts.Program, path: string): string {
  const module = JSON.stringify(path.replace(/\.d\.(\w?)ts$/, ".$1js"));
  const lines = [...exportsOf(program, path)].map(([name, { declarations = [] }]) => {
    const { typeParameters = [] } = (declarations[0] ?? {}) as Partial<ts.InterfaceDeclaration>;
    const required = [...typeParameters].filter((each) => each.default === undefined);
    const list = required.length === 0 ? "" : `<${required.map(() => "any").join(", ")}>`;
    return `declare const _${name}: import(${module}).${name}${list}; export { _${name} as ${name} };`;
  });
  return [...lines, "export {};"].join("\n");
}

const probePath = (path: string): string => `${path}.probe.d.mts`;

/** Returns the changes that can stop a program from compiling. A vanished export is the API check's matter. */
export function typeChanges(entries: readonly EntryPair[]): TypeChange[] {
  const paths = entries.flatMap(({ released, today }) => [released, today]);
  const plain = programOf(paths);
  const probes = new Map(paths.map((path) => [probePath(path), probeOf(plain, path)]));
  const program = programOf([...paths, ...probes.keys()], probes, plain);
  const checker = program.getTypeChecker();
  const flow = new TypeFlow(checker);
  const typesOf = (path: string): Map<string, { symbol: ts.Symbol; type: ts.Type }> => {
    const constants = exportsOf(program, probePath(path));
    return new Map(
      [...exportsOf(program, path)].map(([name, symbol]) => {
        const type = checker.getTypeOfSymbol(constants.get(name) ?? symbol);
        return [name, { symbol, type }];
      }),
    );
  };
  const pairs = entries.flatMap(({ released, today }) => {
    const todays = typesOf(today);
    return [...typesOf(released)].map(([place, old]) => ({
      place,
      old,
      now: todays.get(place) ?? old,
    }));
  });

  const ofCalls = pairs.flatMap(({ now, old, place }): Mismatch[] => {
    const at = { place, direction: "reads" } as const;
    const [value, oldValue] = [
      checker.getTypeOfSymbol(now.symbol),
      checker.getTypeOfSymbol(old.symbol),
    ];
    // The value of a constant, such as a version, is no part of its type.
    const hasValue = old.symbol.flags & ts.SymbolFlags.Value && !oldValue.isLiteral();
    return [
      ...(hasValue ? flow.mismatches(value, oldValue, at) : []),
      ...(old.symbol.flags & ts.SymbolFlags.Class ? flow.ofMembers(now.type, old.type, at) : []),
    ];
  });
  const ofTypes = pairs
    .filter(({ old }) => old.symbol.flags & (ts.SymbolFlags.Interface | ts.SymbolFlags.TypeAlias))
    .flatMap(({ now, old, place }) => [
      ...flow.mismatches(now.type, old.type, { place, direction: "reads" }),
      ...flow.mismatches(old.type, now.type, { place, direction: "writes" }),
    ]);

  const changes = new Map<string, TypeChange>();
  const inArguments = new Set(ofCalls.filter(({ direction }) => direction === "writes"));
  for (const mismatch of [...ofTypes, ...ofCalls]) {
    const { isGrowth, place, problem } = mismatch;
    changes.set(`${place} ${problem}`, {
      place,
      problem,
      isGrowth: isGrowth && !inArguments.has(mismatch),
    });
  }
  return [...changes.values()];
}
