// Recognizes environments in the names of folders and secrets.

/** Usual names of environments, in the order of promotion. The last is production. */
const STAGES = [
  "local", "dev|develop|development", "sandbox|preview", "ci|test|testing", "int|integration|qa",
  "uat|stg|stage|staging", "(pre|non)[-_]?prod(uction)?", "prd|prod|production|live",
];
const PATTERNS = STAGES.map((names) => new RegExp(`(?<![a-z\\d])(${names})\\d*([-_](eu|us|ap|uk)([-_][a-z]+)?([-_]?\\d)?)?(?![a-z\\d])`, "i"));

/**
 * Finds the environment in a folder's name. For acme/dev/shop/, its `label` is "dev", its `root` is acme/dev/, and its
 * `pattern` has a star in place of the label. A whole segment wins over a part of one, so live-chat/dev/ is "dev".
 */
export function stageOf(folder) {
  const segments = folder.split("/");
  const found = segments.flatMap((segment, depth) =>
    PATTERNS.flatMap((pattern, rank) => {
      const match = pattern.exec(segment);
      return match ? { rank, depth, label: match[0], index: match.index, isSegment: match[0] === segment } : [];
    }),
  );
  const [best] = found.sort((one, other) => other.isSegment - one.isSegment || one.depth - other.depth || one.index - other.index);
  if (!best) return undefined;
  const pattern = segments.with(best.depth, segments[best.depth].replace(PATTERNS[best.rank], "*")).join("/");
  return { ...best, folder, pattern, root: `${segments.slice(0, best.depth + 1).join("/")}/` };
}

export const isProduction = (folder) => stageOf(folder)?.rank === STAGES.length - 1;
export const leavesProduction = (from, to) => isProduction(from) && !isProduction(to);

/** Whether a copy enters production, or may do so because the folders are not known environments of one application. */
export function mayEnterProduction(from, to) {
  const areKnown = stageOf(from) && stageOf(from).pattern === stageOf(to)?.pattern;
  return !isProduction(from) && (isProduction(to) || !areKnown);
}

/** Whether a secret directly in `folder` is a whole application, like dev/shop, and no variable, like dev/DB_HOST. */
export const isApplicationSecret = (folder, name) => stageOf(folder)?.pattern === "*/" && /[a-z]/.test(name);

/** Returns a secret's environment as a folder. A secret such as prod/shop or shop/prod is a whole environment. */
export function environmentOf(name) {
  const [parent, stage] = [name.replace(/[^/]*$/, ""), stageOf(`${name}/`)];
  const isWhole = !parent || (stage?.isSegment && stage.root === stage.folder) || isApplicationSecret(parent, name.slice(parent.length));
  return isWhole ? `${name}/` : parent;
}

/** Returns the application of a name in `folder`, or "" if the name is one of the folder's own variables. */
export function applicationIn(folder, name) {
  if ((stageOf(folder)?.root ?? folder) !== folder) return "";
  return name.includes("/") || isApplicationSecret(folder, name) ? name.split("/")[0] : "";
}
