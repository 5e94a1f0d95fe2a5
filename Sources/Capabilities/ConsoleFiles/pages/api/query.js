// AWS's Query protocol, used by IAM and STS: form-encoded requests and XML responses.

export function queryRequest(service, version, action, members = {}) {
  const body = new URLSearchParams({ Action: action, Version: version });
  const add = (name, value) => {
    if (Array.isArray(value)) value.forEach((item, index) => add(`${name}.member.${index + 1}`, item));
    else if (typeof value === "object") Object.entries(value).forEach(([key, item]) => add(`${name}.${key}`, item));
    else if (value !== undefined) body.append(name, value);
  };
  Object.entries(members).forEach(([name, value]) => add(name, value));
  return { service, action, headers: { "content-type": "application/x-www-form-urlencoded" }, body: body.toString() };
}

const ENTITIES = { lt: "<", gt: ">", amp: "&", quot: '"', apos: "'" };
const unescaped = (text) => text.replace(/&(#?)(\w+);/g, (_, isNumber, name) => (isNumber ? String.fromCodePoint(`0${name}`) : ENTITIES[name]));

/**
 * Parses a node's XML response and returns its root as objects, arrays and strings. An empty element becomes undefined.
 *
 * The page's Content Security Policy forbids DOMParser, like every other API that turns text into markup.
 */
export function readXML(xml) {
  const open = [{ children: [] }];
  for (const [, closes, name, isEmpty, text] of xml.matchAll(/<(\/?)(\w+)[^>]*?(\/?)>([^<]*)/g)) {
    if (closes) {
      const value = valueOf(open.pop());
      open.at(-1).children.push([name, value]);
    } else if (!isEmpty) open.push({ children: [], text });
  }
  return open[0].children[0][1];
}

function valueOf({ children, text }) {
  if (!children.length) return unescaped(text) || undefined;
  return children[0][0] === "member" ? children.map(([, value]) => value) : Object.fromEntries(children);
}
