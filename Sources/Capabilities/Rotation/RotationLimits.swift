internal import Operator
internal import RotationClient
internal import State

/// This capability's limits, for docs/reference/limits.md.
enum RotationLimits {
    static let sections = [
        LimitSection(
            "Rotation and functions",
            [
                .seconds(RotationSchedule.hoursApartMin * 3_600, "Shortest interval of a rotation schedule"),
                .seconds(RotationSchedule.daysApartMax * 86_400, "Longest interval of a rotation schedule"),
                .count(ReadableSecrets.valuesMax, "Secrets in which a plan looks for copies of a password"),
                .bytes(ReadableSecrets.byteCountMax, "Values in which a plan looks for copies"),
                .count(ReadableSecrets.environmentsMax, "Other environments in which a plan looks for copies"),
                .count(LoginSources.loginsMax, "Logins that are recognized in one JSON value"),
                .bytes(DatabaseURL.byteCountMax, "A database URL that rotates"),
                .count(FunctionCode.functionsMax, "Functions of an account"),
                .bytes(FunctionCode.byteCountMax, "A function's zip file"),
                .bytes(FunctionCode.accountByteCountMax, "All code of an account"),
                .bytes(FunctionSettings.environmentByteCountMax, "A function's environment variables"),
                .bytes(AddPermission.policyByteCountMax, "A function's policy"),
                .bytes(StateLimits.functionPayloadBytesMax, "The event or the result of Invoke"),
                .count(StateLimits.invocationsPerAccountMax, "Pending invocations of an account"),
            ])
    ]
}
