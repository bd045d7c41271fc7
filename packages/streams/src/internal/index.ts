/**
 * Names that only Millrace's own packages use. They may change in any release.
 * @packageDocumentation
 */
export {
  type ApplicationDescription,
  describeApplication,
  internalTopicsOf,
  listApplications,
  resetApplication,
} from "../application/administration.js";
