internal import ArgumentParser
internal import CommandLine
internal import Encodings
internal import Node
internal import Operator
internal import Telemetry

/// AWS Secrets Manager's prices in US dollars, from aws.amazon.com/secrets-manager/pricing.
private struct Prices: Encodable {
    let asOf = "2025-01"
    let secretMonth = 0.40
    let tenThousandCalls = 0.05
}

extension AuditCommands {
    struct Cost: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "cost",
            abstract: "Count the calls of Secrets Manager by account and month, and say what AWS would have charged.",
            discussion: """
                The command counts the calls that are still in the audit trail, and the secrets that still exist, each from the day of its creation.

                Example:
                  conclave audit cost --data-dir /var/lib/conclave
                """)

        @OptionGroup var options: AdminQueryOptions

        private struct Row: Encodable {
            let month: String
            let account: String
            var calls = 0
            var secretMonths = 0.0
            var dollars = 0.0
        }

        private struct Report: Encodable {
            let prices: Prices
            let months: [Row]
        }

        func run() async throws {
            var reader = try await TrailReader(try options.connect(), command: GetAuditCost.command)
            var request = GetAuditCost()
            var totals = GetAuditCost.Answer()
            repeat {
                let page = try await reader.run(request)
                reader.reportGaps(page.gaps)
                totals.secrets += page.secrets
                totals.calls += page.calls
                request.nextToken = page.nextToken
            } while request.nextToken != nil
            let prices = Prices()
            let rows = Self.rows(totals, prices)
            if options.format == .json {
                FileHandles.print(JSONText.line(Report(prices: prices, months: rows)))
            } else {
                let cells = rows.map {
                    [
                        $0.month, $0.account, "\($0.calls)", Self.formatTwoDecimals($0.secretMonths),
                        Self.formatTwoDecimals($0.dollars),
                    ]
                }
                FileHandles.print(TextTable.text(["MONTH", "ACCOUNT", "CALLS", "SECRET-MONTHS", "USD AT AWS"], cells))
                FileHandles.print(
                    "Prices of \(prices.asOf): \(Self.formatTwoDecimals(prices.secretMonth)) a secret and month, \(Self.formatTwoDecimals(prices.tenThousandCalls)) for 10,000 calls.\n"
                )
            }
            try reader.throwIfIncomplete()
        }

        private static func rows(_ totals: GetAuditCost.Answer, _ prices: Prices) -> [Row] {
            func month(_ day: Int64) -> String {
                String(UTCTime(millisecondsSince1970: day * 86_400_000).text.prefix(7))
            }
            var rows: [String: Row] = [:]
            func add(calls: Int = 0, secretMonths: Double = 0, _ account: String, on day: Int64) {
                var row = rows[month(day) + account] ?? Row(month: month(day), account: account)
                row.calls += calls
                row.secretMonths += secretMonths
                row.dollars =
                    row.secretMonths * prices.secretMonth + Double(row.calls) / 10_000 * prices.tenThousandCalls
                rows[row.month + account] = row
            }
            for calls in totals.calls { add(calls: calls.count, calls.account, on: calls.day) }
            let today = WallClock.seconds / 86_400
            let createdByAccount = Dictionary(grouping: totals.secrets, by: \.account)
            for day in totals.calls.map(\.day).reduce(today, min)...today {
                let daysInMonth = ((day - 30)...(day + 30)).count {
                    CivilDate(daysSince1970: $0).month == CivilDate(daysSince1970: day).month
                }
                for (account, creationCounts) in createdByAccount {
                    add(
                        secretMonths: Double(creationCounts.reduce(0) { $1.day <= day ? $0 + $1.count : $0 })
                            / Double(daysInMonth), account, on: day)
                }
            }
            return rows.sorted { $0.key < $1.key }.map(\.value).filter { $0.dollars > 0 }
        }

        private static func formatTwoDecimals(_ number: Double) -> String {
            let cents = Int((number * 100).rounded())
            return "\(cents / 100).\(cents % 100 / 10)\(cents % 10)"
        }
    }
}
