internal import Agent
internal import Import
internal import Operator
internal import Processes
internal import Runner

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
            ]),
    ]
}
