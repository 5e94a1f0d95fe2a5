/// Recognises CSV, as password managers and spreadsheets export it.
enum CSVExport {
    private static let nameColumns = ["key", "name", "title"]
    private static let valueColumns = ["value", "password", "login_password", "secret"]
    /// Far more than any export's header has.
    private static let headerBytesMax = 4_096

    /// Returns a Python program that converts the file to JSON, or nil if the file is not CSV.
    ///
    /// The program keeps repeated names, so that the import refuses them instead of losing a value.
    ///
    /// - Parameter isNamedCSV: Whether the file's name says so. Without a known header, the first two columns count.
    static func converter(header: TextSlice, isNamedCSV: Bool) -> String? {
        guard header.assignment == nil, header.count <= headerBytesMax else { return nil }
        for delimiter in ",;\t".unicodeScalars {
            let cells = header.split(separator: UInt8(ascii: delimiter), omittingEmptySubsequences: false)
            func column(_ names: [String]) -> Int? {
                names.lazy.compactMap { name in cells.firstIndex { isCell($0, named: name) } }.first
            }
            if let name = column(nameColumns), let value = column(valueColumns) {
                return program(delimiter: delimiter, firstRow: 1, name: name, value: value)
            }
            if isNamedCSV, cells.count > 1 { return program(delimiter: delimiter, firstRow: 0, name: 0, value: 1) }
        }
        return nil
    }

    private static func isCell(_ cell: TextSlice, named name: String) -> Bool {
        cell.characters.lazy.filter { !$0.isOne(of: "\" ") }.map { $0.isASCIIUppercase ? $0.value + 0x20 : $0.value }
            .elementsEqual(name.unicodeScalars.map(\.value))
    }

    private static func program(delimiter: Unicode.Scalar, firstRow: Int, name: Int, value: Int) -> String {
        let file = #"open(sys.argv[1], encoding="utf-8-sig", newline="")"#
        return
            #"import csv, json, sys; rows = list(csv.reader(\#(file), delimiter="\#(delimiter.escaped(asASCII: true))")); "#
            + #"print("{" + ",".join(json.dumps(r[\#(name)]) + ":" + json.dumps(r[\#(value)]) for r in rows[\#(firstRow):] if r) + "}")"#
    }
}
