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
                .count(
                    ReadableSecrets.namesMax, "Secrets of a folder among which a plan looks for a password's siblings"),
                .count(CopySearchResult.listedCountMax, "Copies of a password that a plan names"),
                .count(HolderReport.listedCountMax, "Holders of a login that a plan or a refusal names"),
                .count(LoginUse.passwordCountMax, "A secret's newest passwords whose copies are found"),
                .count(LoginSources.loginsMax, "Logins that are recognized in one JSON value"),
                .bytes(DatabaseURL.byteCountMax, "A database URL that rotates"),
                .count(LoginFollowers.countMax, "Followers of one login"),
                .bytes(LoginFollowers.byteCountMax, "The names of those followers, each with the suffix of its ARN"),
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
