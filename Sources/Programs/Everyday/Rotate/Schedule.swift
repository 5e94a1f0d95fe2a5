internal import CommandLine
internal import JSON

/// The value of `--every`.
enum Schedule {
    case days(Int64)
    case expression(String)

    static func parse(_ text: String) throws(InvalidValue) -> Schedule {
        if text.hasPrefix("cron(") || text.hasPrefix("rate(") { return .expression(text) }
        guard let duration = try DurationText(text), duration.seconds % 3_600 == 0,
            case let hours = duration.seconds / 3_600, (4...24_000).contains(hours)
        else {
            throw InvalidValue("is not a schedule from 4h to 1000d in whole hours, or one like 'cron(0 16 ? * SAT *)'")
        }
        // 24h is not 1d: a rate in hours has a rotation window of one hour, and one in days has the whole day.
        let isInDays = hours % 24 == 0 && !text.lowercased().contains("h")
        return isInDays ? .days(hours / 24) : .expression("rate(\(hours) hours)")
    }

    /// `RotationRules`, which RotateSecret replaces as a whole.
    struct Rules {
        let schedule: Schedule
        /// The length of the secret's rotation window, which `--every` keeps.
        let window: String?

        /// Returns nil if the stored rules stay as they are.
        init?(_ given: Schedule?, resetsWindow: Bool, stored: JSONValue?) {
            let kept =
                stored?["ScheduleExpression"]?.text.map(Schedule.expression)
                ?? stored?["AutomaticallyAfterDays"]?.integer(in: 1...1_000).map { Schedule.days(Int64($0)) }
            let storedWindow = stored?["Duration"]?.text
            guard let schedule = given ?? (resetsWindow && storedWindow != nil ? kept : nil) else { return nil }
            self.schedule = schedule
            window = resetsWindow ? nil : storedWindow
        }

        func write(to json: inout JSONWriter) {
            switch schedule {
            case .days(let days): json.member("AutomaticallyAfterDays", days)
            case .expression(let expression): json.member("ScheduleExpression", expression)
            }
            json.member("Duration", ifPresent: window)
        }
    }
}
