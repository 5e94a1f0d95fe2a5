internal import Processes

extension WatchedProcess.ExitStatus {
    /// The error to report when a function's process ends without a response.
    func failure(of invocation: ClaimedInvocation) -> FunctionFailure {
        switch self {
        case .exited(0): FunctionFailure("Runtime.ExitError", "Runtime exited without providing a reason")
        case .exited(let status):
            FunctionFailure("Runtime.ExitError", "Runtime exited with error: exit status \(status)")
        case .timedOut: invocation.timeoutFailure
        case .tooMuchMemory:
            FunctionFailure(
                "Runtime.OutOfMemory", "The function took more than its \(invocation.memoryMiB) MiB of memory.")
        case .tooMuchOutput:
            FunctionFailure(
                "Runtime.TooMuchOutput", "The function printed more than \(WatchedProcess.outputBytesMax >> 20) MiB.")
        }
    }
}
