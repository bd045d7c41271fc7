/**
 * Names that only Millrace's own packages use. They may change in any release.
 * @packageDocumentation
 */
export {
  type ApplicationDescription,
  describeApplication,
  listApplications,
  resetApplication,
} from "../application/administration.js";
