internal import ArgumentParser

/// Whether a command prints for people or for programs.
package enum OutputFormat: String, ExpressibleByArgument, CaseIterable {
    case text, json

    package init?(argument: String) { self.init(rawValue: argument.lowercased()) }
}

/// The formats of a command whose result people also open in a spreadsheet.
package enum ReportFormat: String, ExpressibleByArgument, CaseIterable {
    case text, json, csv

    package init?(argument: String) { self.init(rawValue: argument.lowercased()) }
}
