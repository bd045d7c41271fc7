// npm run pack
//
// Writes the tarballs of this checkout, and prints the commands that install them.

import { packInto, root } from "./packing.js";

const count = packInto(root);
console.log(`Wrote ${count} packages to tarballs/, and two self-contained ones to deploy/.

  npm install "${root}/deploy/millrace-sdk.tgz"    # the SDK alone, into a service
  npm install "${root}"/tarballs/*.tgz    # all packages, into a project
  npm install --global "${root}/deploy/millrace.tgz"    # the commands, for a machine`);
