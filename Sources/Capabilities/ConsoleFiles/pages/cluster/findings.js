// Renders findings, each with a link to the page that fixes it or with a command.

import { parseARN } from "../api/arn.js";
import { ownAccount } from "../api/session.js";
import { terminalNote } from "../secrets/usage.js";
import { button, copyable, tell } from "../ui/actions.js";
import { breakable, h } from "../ui/dom.js";
import { ago, badge, link } from "../ui/layout.js";
import { guarded } from "../ui/rights.js";
import { WITHOUT_PACKAGE } from "./commands.js";
import { total } from "./status.js";

const SHOWN_OF_A_CODE = 3;
const SEVERITIES = { critical: ["Critical", "bad"], warning: ["Warning", "warn"], advice: ["Advice"] };
/**
 * Splits advice into a sentence and a command. Advice is a sentence, a command, or a sentence followed by a command.
 */
const ADVICE = /^(?:(.*?:) )??((?:conclave|aws|df|chronyc|systemctl) .*)$/s;
/** A command for a node, without its placeholder for the data directory. */
const NODE_COMMAND = /(?<![^ '(])(conclave (?:(?![ '(]conclave ).)*?) --data-dir (?:ITS_)?DIRECTORY\b/g;
/** Maps a finding code to the link text, the action that the fix needs, and the tab of the subject's page. */
const FIXES = {
  "rotation-lockout": ["Fix the rotation", "conclave:DescribeRotation", "rotation"],
  "rotation-failing": ["Fix the rotation", "conclave:DescribeRotation", "rotation"],
  "rotation-has-copies": ["Open the rotation", "conclave:DescribeRotation", "rotation"],
  "rotation-held": ["Open the rotation", "conclave:DescribeRotation", "rotation"],
  "old-login-works": ["Open the rotation", "conclave:DescribeRotation", "rotation"],
  "rotation-overdue": ["Open the rotation", "conclave:DescribeRotation", "rotation"],
  "rotation-login-differs": ["Fix the rotation", "conclave:DescribeRotation", "rotation"],
  "rotation-login-refused": ["Open the rotation", "conclave:DescribeRotation", "rotation"],
  "rotation-login-unchecked": ["Open the rotation", "conclave:DescribeRotation", "rotation"],
  "rotation-secret-missing": ["Open the rotation", "conclave:DescribeRotation", "rotation"],
  "personal-login-unscheduled": ["Set a schedule", "conclave:DescribeRotation", "rotation"],
  "secret-expired": ["Renew the secret", "secretsmanager:TagResource"],
  "expiry-tag-invalid": ["Correct the tag", "secretsmanager:TagResource", "tags"],
  "replica-failed": ["Fix the replica", "secretsmanager:ReplicateSecretToRegions", "replication"],
  "account-replica-failed": ["Open the replica", "secretsmanager:DescribeSecret", "replication"],
  "role-public": ["Edit the trust policy", "iam:UpdateAssumeRolePolicy"],
  "role-open": ["Edit the trust policy", "iam:UpdateAssumeRolePolicy"],
  "parameter-expires-soon": ["Open the parameter", "ssm:GetParameter"],
  "parameter-unchanged": ["Write a new value", "ssm:PutParameter"],
};

/** The console has pages only for the caller's account. */
const isOwn = ({ account }) => account === ownAccount();

/** Returns the `name` of a finding's subject and, if the subject has a console page, its URL segments as `page`. */
export function subjectOf(finding) {
  const { service, resource = "" } = parseARN(finding.subject);
  const [name, ...area] =
    {
      secretsmanager: [resource.slice("secret:".length, -"-AbCdEf".length), "secrets"],
      ssm: [resource.replace(/^parameter/, "").replace(/^\/([^/]*)$/, "$1"), "parameters"],
      iam: [resource.split("/").at(-1), "access", "roles"],
    }[service] ?? [];
  if (!name) return { name: finding.subject.replace(/^[a-z](?=[a-z]*( |$))/, (letter) => letter.toUpperCase()) };
  const title = service === "iam" ? `Role ${name}` : name;
  return isOwn(finding) ? { name: title, page: [...area, name] } : { name: `${title} in account ${finding.account}` };
}

function pageOfFix(finding) {
  const [{ page }, [text, action, ...tab] = []] = [subjectOf(finding), FIXES[finding.code]];
  if (page && text) return guarded(link(text, ...page, ...tab), [action, finding.subject]);
  if (!isOwn(finding)) return undefined;
  if (finding.code === "rotation-no-runner") return guarded(link("Start a runner", "rotation", "runners"), ["conclave:ListRunners", "*"]);
  if (/^rotation-(failing|overdue)$/.test(finding.code)) return guarded(link("Open the rotations", "rotation"), ["conclave:ListRotations", "*"]);
  return finding.code === "parameter-tier-nearly-full" && link("Open the parameters", "parameters");
}

function fix(finding) {
  const page = pageOfFix(finding);
  const [, sentence, command] = finding.advice.match(ADVICE) ?? [undefined, finding.advice];
  if (page) return [!command && sentence && h("p.quiet", sentence), h("p.fix.if-allowed", page)];
  if (!command) return h("p.quiet", sentence);
  const filled = command.replace(NODE_COMMAND, "sudo $1").replace(/\b(ITS_)?DIRECTORY\b/g, "/var/lib/conclave");
  const profile = command.includes("ITS_PROFILE") && "Replace ITS_PROFILE with your profile for that region.";
  const where = command.includes("ITS_DIRECTORY") ? "that node" : command.includes("--data-dir") && "any node";
  return [
    sentence && h("p.quiet", sentence),
    copyable(filled, `the command for ${finding.code}, ${finding.subject}`),
    where && h("small", `Run it on ${where}. ${WITHOUT_PACKAGE}`),
    (profile || (!where && command.startsWith("conclave "))) && h("small", profile || terminalNote()),
  ];
}

function description(finding) {
  const severity = badge(...(SEVERITIES[finding.severity] ?? [finding.severity, "warn"]));
  const origin = h("small", finding.code, finding.since && [" · began ", ago(finding.since)]);
  return [h(".row.spread", h(".row", severity, h("strong", breakable(subjectOf(finding).name))), origin), h("p", finding.text)];
}

const item = ({ others = [], ...finding }) => h("li", [finding, ...others].map(description), fix(finding));

/** Attaches each finding to the first one of another code with the same fix, as that one's `others`. */
function mergeByFix(findings) {
  const merged = [];
  for (const finding of findings) {
    // A finding of an account may link to a page of its own, and one with a count stands for others.
    const canMerge = (one) => !one.account && !one.resource && !one.count;
    const first = canMerge(finding) && merged.find((one) => canMerge(one) && one.advice === finding.advice && one.code !== finding.code);
    if (first) first.others.push(finding);
    else merged.push({ ...finding, others: [] });
  }
  return merged;
}

/** Renders a list of findings. Only the first few with the same code are shown inline; a dialog shows them all. */
export function findingList(findings) {
  const groups = Map.groupBy(mergeByFix(findings), ({ severity, code }) => `${severity} ${code}`).values();
  const items = [...groups].map((group) => {
    const [{ code }, rest] = [group[0], group.slice(SHOWN_OF_A_CODE)];
    const showAll = () => tell(`All findings ${code}`, h("ul.findings", group.map(item)));
    const more = button(`Show ${total(rest).toLocaleString("en")} more`, showAll, { tone: "plain", of: code });
    return [group.slice(0, SHOWN_OF_A_CODE).map(item), rest.length > 0 && h("li.more", more)];
  });
  return h("ul.findings", items);
}
