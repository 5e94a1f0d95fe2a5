internal import Import
internal import Launcher
internal import Operator
internal import Processes
internal import Runner
internal import SecretReader

/// The limits of the commands and the runner, for docs/reference/limits.md.
enum CommandLimits {
    static let sections = [
        LimitSection(
            "Rotation and functions",
            [
                .bytes(CodeUnpacker.unpackedBytesMax, "A function's unpacked code"),
                .count(CodeUnpacker.filesMax, "Files in a function's code"),
                .seconds(UploadedFunction.startupTimeoutSeconds, "Time for a function's program to start"),
                .bytes(WatchedProcess.outputBytesMax, "What a function's program prints"),
                .bytes(FunctionOutcome.payloadBytesMax, "The response of a function's program"),
            ]),
        LimitSection(
            "Commands",
            [
                .bytes(ImportFile.byteCountMax, "A file to import"),
                .count(ImportedSecret.historyMax, "Older versions that --history imports"),
                .bytes(Template.byteCountMax, "The result of a template"),
                .count(ProjectFile.listCountMax, "Environments in a project file, and folders or secrets in each"),
                .bytes(ProjectFile.variableByteCountMax, "All env maps of a project file"),
                .bytes(RunLimits.maskedByteCountMin, "The shortest value that --mask hides"),
                .bytes(RunLimits.replacedByteCountMax, "Replaced values that --mask still hides after a restart"),
                .seconds(RunLimits.workerGraceSeconds, "The default wait for a worker's jobs at a restart"),
                .seconds(RunLimits.jitterSecondsMax, "The delay of --restart-jitter"),
            ]),
    ]
}
