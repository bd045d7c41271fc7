import * as sdk from "millrace";

export * from "millrace";

// Without the packages in node_modules of this folder, "millrace" is this very file.
if (sdk.MillraceError === undefined) {
  throw new Error(
    "millrace cannot find the packages inside it. With Yarn's Plug'n'Play, install tarballs/*.tgz. " +
      'Otherwise its build has not run: install deploy/millrace.tgz. "npm run pack" in a clone writes both.',
  );
}
