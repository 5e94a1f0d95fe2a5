/// A format that the name of a template or of its result gives away, as in `app.yaml` or `start.sh.template`.
enum NamedFormat {
    case script, yaml, properties, xml

    private static let extensions: [(String, NamedFormat)] = [
        (".sh", .script), (".bash", .script), (".yaml", .yaml), (".yml", .yaml), (".properties", .properties),
        (".xml", .xml),
    ]
    private static let templateSuffixes = ["", ".template", ".tmpl", ".tpl", ".in"]

    init?(path: String) {
        let match = Self.extensions.first { name, _ in Self.templateSuffixes.contains { path.hasSuffix(name + $0) } }
        guard let match else { return nil }
        self = match.1
    }

    /// Finds the placeholders that some value would break, supposing that they have no filter. Those of a script are
    /// left to ``ShellScanner``, which also judges filters.
    func scanUnfiltered(_ outline: Placement.Outline) -> [Int: Placement] {
        switch self {
        case .script: [:]
        case .yaml: YAMLScanner.scanUnfiltered(outline)
        case .properties: PropertiesScanner.scanUnfiltered(outline)
        case .xml: XMLScanner.scanUnfiltered(outline)
        }
    }
}
