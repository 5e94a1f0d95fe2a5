// Routes a URL to the parameter list, the creation form, or a parameter's page.

import { asked } from "../ui/layout.js";

/**
 * `parts` is empty for the list; otherwise it is a name and an optional tab. Any segment could be a name, so a query
 * parameter selects the creation form.
 */
export async function parametersPage(...parts) {
  if (parts.some(Boolean)) return (await import("./parameter.js")).parameterPage(parts);
  return asked().create ? (await import("./create.js")).createPage(asked().create) : (await import("./list.js")).listPage();
}
