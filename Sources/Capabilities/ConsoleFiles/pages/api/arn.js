/** Returns the fields of an ARN, which are all undefined for any other text. */
export const parseARN = (text) =>
  /^arn:(?<partition>[^:]*):(?<service>[^:]*):(?<region>[^:]*):(?<account>[^:]*):(?<resource>.*)$/s.exec(text)?.groups ?? {};
