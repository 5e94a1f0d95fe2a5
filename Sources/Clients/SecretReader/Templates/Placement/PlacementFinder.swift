internal import CommandLine

/// Decides what each placeholder's value is checked for, by asking the scanners that apply to its filters.
struct PlacementFinder {
    private let outline: Placement.Outline
    private let format: NamedFormat?
    private lazy var inFormat = format?.scanUnfiltered(outline) ?? [:]
    private lazy var urls = URLScanner.scan(outline)
    private lazy var json = isScript ? nil : JSONDocumentScanner.scan(outline)
    private lazy var jsonMembers = JSONDocumentScanner.scanMembers(outline)
    private lazy var strings = ConfigLine.scanUnfiltered(outline)
    private var shellByFilter: [TemplateFilter?: [Int: Placement]] = [:]
    private var placementsByFilters: [[TemplateFilter]: [Int: Placement]] = [:]
    private var stringPlacementsByFilters: [[TemplateFilter]: [Int: Placement]] = [:]

    private var isScript: Bool { format == .script }

    /// - Parameter paths: The result's and the template's. The first whose name shows a format decides, unless the text
    ///   has a `#!` line.
    init(_ outline: Placement.Outline, paths: [String]) {
        self.outline = outline
        if outline.starts(with: "#!".utf8) {
            format = ShellScanner.hasShellShebang(outline) ? .script : nil
        } else {
            format = paths.compactMap(NamedFormat.init).first
        }
    }

    /// - Throws: ``InvalidValue`` if no value would be right at this index.
    mutating func checks(at index: Int, filters: [TemplateFilter]) throws(InvalidValue) -> [Template.Check] {
        var checks = [urlCheck(at: index, filters: filters)]
        if filters.last != .raw {
            checks.append(try checkOfLastFilter(at: index, filters: filters))
            checks += surroundings(at: index, filter: filters.last).map { .init($0, filterCount: filters.count) }
        }
        if filters.isEmpty || filters == [.shell] {
            checks.append(jsonMembers[index].map { .init($0, filterCount: 0) })
        }
        for case .invalid(let reason)? in checks.map(\.?.placement) { throw InvalidValue("the placeholder \(reason)") }
        return checks.compactMap { $0 }
    }

    /// Whether the line has more than the placeholder, so that the value is a part of some syntax.
    func sharesLine(at index: Int) -> Bool {
        [outline[..<index].last { !$0.isBlank }, outline[(index + 1)...].first { !$0.isBlank }].contains {
            $0?.isOne(of: "\r\n") == false
        }
    }

    /// The file's reader undoes every filter but `base64` before a program reads the URL.
    private mutating func urlCheck(at index: Int, filters: [TemplateFilter]) -> Template.Check? {
        guard !filters.contains(.url), !filters.contains(.raw), let placement = urls[index] else { return nil }
        guard let last = filters.lastIndex(of: .base64) else { return .init(placement, filterCount: 0) }
        let forbidden = placement.forbidden.filter(["+", "/"].contains)
        let encoded = Placement.unescaped(in: "the URL", advice: "add |url after |base64", forbidden: forbidden)
        return forbidden.isEmpty ? nil : .init(encoded, filterCount: last + 1)
    }

    /// What the file's format means for a value that is not escaped for it.
    private mutating func surroundings(at index: Int, filter: TemplateFilter?) -> [Placement] {
        if let json {
            guard filter != .json, filter != .yaml else { return [] }
            return [json.values[index], filter == nil ? json.strings[index] : nil].compactMap { $0 }
        }
        guard filter != .shell, filter != .url, filter != .base64 else { return [] }
        if shellByFilter[filter] == nil {
            shellByFilter[filter] = ShellScanner.scanUnescaped(outline, filter: filter, isScript: isScript)
        }
        let unfiltered = filter == nil && !isScript ? [strings[index], inFormat[index]] : []
        return ([shellByFilter[filter]?[index]] + unfiltered).compactMap { $0 }
    }

    /// The last filter decides, since its output is what the program reads. If it only escapes the output of `shell`
    /// for a string, the command in that string counts too.
    private mutating func checkOfLastFilter(at index: Int, filters: [TemplateFilter]) throws(InvalidValue)
        -> Template.Check?
    {
        guard let filter = filters.last else { return nil }
        if placementsByFilters[filters] == nil {
            placementsByFilters[filters] = Placement.scan(outline, for: filter, after: filters.dropLast())
            if filter == .jsonUnquoted || filter == .xml, filters.dropLast().last == .shell {
                stringPlacementsByFilters[filters] = ShellScanner.scanStrings(in: outline, after: filters.dropLast(2))
            }
        }
        let own = placementsByFilters[filters]?[index]
        guard let placement = own ?? stringPlacementsByFilters[filters]?[index] else { return nil }
        var checked = own == nil ? filters.dropLast() : filters[...]
        // The backslashes that a second `shell` adds are not the value's.
        while checked.suffix(2) == [.shell, .shell] { checked.removeLast() }
        let name = (checked.last ?? filter).rawValue
        switch placement {
        case .invalid(let reason): throw InvalidValue("|\(name) \(reason)")
        case .fragile(let reason, let forbidden):
            if filter.addsQuotes, let quote = outline[..<index].last, quote.isOne(of: "\"'"),
                outline[(index + 1)...].first == quote
            {
                throw InvalidValue(
                    "|\(name) adds the quotes itself; remove those around the placeholder"
                        + (filter == .shell ? ", and use |json or |yaml if no shell reads it" : ""))
            }
            guard forbidden.contains(Placement.everyValue) else { break }
            throw InvalidValue(
                "|\(name) \(reason); if the result is meant as it is, add |raw after |\(filter.rawValue)")
        case .forbids, .unescaped, .jsonValue: break
        }
        return .init(placement, filterCount: checked.count)
    }
}
