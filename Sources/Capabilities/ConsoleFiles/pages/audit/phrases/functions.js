// Phrases for the calls of Lambda. phrases.js explains the notation.

/** @type {import("./phrases.js").Phrases} */
export const lambda = {
  AddPermission: "added a permission to {function}",
  CreateFunction: "created {function}",
  DeleteFunction: "deleted {function}",
  GetFunction: "viewed {function}",
  GetFunctionCodeSigningConfig: "viewed the code signing settings of {function}",
  GetFunctionConcurrency: "viewed the concurrency limit of {function}",
  GetFunctionConfiguration: "viewed the settings of {function}",
  GetPolicy: "viewed the policy of {function}",
  Invoke: { isDryRun: "checked the right to run {function}", otherwise: "invoked {function}" },
  ListFunctions: "listed the functions",
  ListTags: "listed the tags of {function}",
  ListVersionsByFunction: "listed the versions of {function}",
  RemovePermission: "removed a permission from {function}",
  TagResource: "tagged {function}",
  UntagResource: "removed tags from {function}",
  UpdateFunctionCode: { isDryRun: "checked new code for {function}", otherwise: "changed the code of {function}" },
  UpdateFunctionConfiguration: "changed the settings of {function}",
};
