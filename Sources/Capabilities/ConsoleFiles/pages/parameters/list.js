// The parameter list. The node runs the search, the browser holds one page of results, and the URL holds the query.

import { conclave } from "../api/services.js";
import { offerSection } from "../requests/names.js";
import { marked, tagChips } from "../secrets/list-rows.js";
import { listValue } from "../secrets/list-value.js";
import { button } from "../ui/actions.js";
import { fill, h } from "../ui/dom.js";
import { asFolder, folderCrumbs, folderIcon, openByName } from "../ui/folders.js";
import { field, input } from "../ui/forms.js";
import { address, ago, asked, badge, count, heading, keepInAddress, link, paged, quiet, table } from "../ui/layout.js";
import { attempt, problem } from "../ui/problem.js";
import { expiryBadge, folderAddress } from "./marks.js";
import { fetchValue, needs, pathOf, SECURE } from "./store.js";

const TYPING_MILLISECONDS = 150;

const byName = () => openByName("parameter", "Name");
const isFolder = (entry) => entry.Name.endsWith("/");

export async function listPage() {
  const folder = pathOf(asFolder(asked().folder));
  const text = input({ type: "search", value: asked().q, maxlength: 1024, placeholder: folder !== "/" && `In ${folder}`, oninput });
  const [crumbs, status, results] = [h("div"), h("small", { role: "status" }), h(".results.parameter-list.stack")];
  const offers = h("div", { hidden: true });
  let latest;

  const searchFor = () => (latest = { folder, q: text.value.trim() });

  async function oninput() {
    const search = searchFor();
    keepInAddress({ ...search, folder: folder !== "/" && folder });
    fill(status, "Searching…");
    results.ariaBusy = "true";
    await new Promise((resolve) => setTimeout(resolve, TYPING_MILLISECONDS));
    if (search === latest && results.isConnected) await show(search);
  }

  async function show(search) {
    const report = (summary) => search === latest && fill(status, summary);
    const offer = await attempt(() => offerSection(`ssm:${folder}`, search.q));
    const content = await paged((start) => page({ ...search, hasOffer: Boolean(offer) }, start, report)).catch((error) => {
      report();
      return [problem(error), error.code === "AccessDenied" && byName()];
    });
    if (search !== latest) return;
    fill(crumbs, folderCrumbs(folder.slice(1), (to) => folderAddress(to, search.q), "All parameters"));
    fill(results, content);
    fill(offers, offer);
    offers.hidden = !offer;
    results.ariaBusy = null;
  }

  await show(searchFor());
  const create = () => (location.hash = address("parameters", { create: folder }));
  const actions = button("Store a new parameter", create, { tone: "primary", needs: ["ssm:PutParameter"] });
  const controls = h("div", { role: "search", "aria-label": "Parameters" }, field("Search", text));
  return [heading("Parameters", { actions }), h(".card.stack", controls, h(".row.spread", crumbs, status), results, offers)];
}

/** Loads one page of the list. A text search includes all subfolders. */
async function page(search, start, report) {
  const { folder, q } = search;
  const { Folders, Parameters, NextToken } = await conclave("SearchParameters", { Prefix: folder, Text: q, Folders: !q, NextToken: start });
  const total = Folders.reduce((sum, each) => sum + each.ParameterCount, Parameters.length);
  const parts = [Folders.length && count(Folders.length, "folder"), (Parameters.length || !total) && count(Parameters.length, "parameter")];
  const scope = start || NextToken ? " on this page" : Folders.length > 0 && ` · ${count(total, "parameter")} in all`;
  report([parts.filter(Boolean).join(", "), scope]);
  if (!total && !start) return { content: nothing(search) };
  const values = new Map(Parameters.map((each) => [each, listValue(each.Name, () => fetchValue(each), needs(each, "GetParameter"))]));
  const columns = {
    Name: (entry) => [nameCell(entry, search), values.get(entry)?.place],
    Type: (entry) => entry.Type && h(".row", entry.Type === SECURE ? badge(SECURE) : entry.Type, expiryBadge(entry)),
    ...(Parameters.some(tagChips) && { Tags: tagChips }),
    "Last changed": (entry) => entry.Version && [ago(entry.LastModifiedDate), h("small", `Version ${entry.Version}`)],
    Actions: (entry) => values.get(entry)?.buttons,
  };
  return { content: table([...Folders, ...Parameters], Parameters.length ? columns : { Name: columns.Name }, "There are no more."), next: NextToken };
}

function nameCell(entry, { folder, q }) {
  const rest = pathOf(entry.Name).slice(folder.length);
  if (!isFolder(entry)) return [link(marked(rest, q), "parameters", entry.Name), entry.Description && h("small.clamped", entry.Description)];
  const opener = link(rest, "parameters", { folder: entry.Name });
  return h(".entry", folderIcon(), h(".row", opener, h("small", count(entry.ParameterCount, "parameter"))));
}

/** Renders the empty state: why the list is empty, and what to try. */
function nothing({ folder, q, hasOffer }) {
  if (hasOffer && !q) return quiet("There is no parameter here that you can open now.");
  const limit = quiet("Without ssm:DescribeParameters, the list has only the parameters that you may read.");
  if (q) {
    const wider = folder !== "/" && h("p", link("Search all folders", "parameters", { q }));
    return h(".empty.stack", h("h2", "No parameter matches"), quiet(`No name in ${folder} contains “${q}”.`), limit, wider);
  }
  if (folder !== "/") return h(".empty.stack", h("h2", "This folder has no parameters"), limit);
  const about = quiet("A parameter is a setting under a name, such as /prod/shop/db/host. Tools read it as they do from AWS's Parameter Store.");
  return h(".empty.stack", h("h2", "No parameters to show"), about, limit, byName());
}
