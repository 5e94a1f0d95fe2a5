package import State

extension Call {
    package typealias ScanStep<Index: NameIndex, Page> =
        @Sendable (inout NameScan<Index>, CallerPermissions) throws(APIError) -> Page?

    /// Runs a name scan that sees everything acknowledged before this call. It runs off the event loop, in steps, so
    /// that other calls can run in between.
    ///
    /// - Parameter step: Advances the scan for a caller with these permissions, and returns the page once the scan is
    ///   done. A step is repeated if the permissions change meanwhile, since it may have seen data that is newer.
    package func search<Index, Page: Sendable>(_ scan: NameScan<Index>, step: @escaping ScanStep<Index, Page>)
        throws(APIError) -> Reply<Page>
    {
        try waitUntilVisible().flatMap { _ throws(APIError) in try runToCompletion(scan, step: step) }
    }

    private func runToCompletion<Index, Page: Sendable>(_ scan: NameScan<Index>, step: @escaping ScanStep<Index, Page>)
        throws(APIError) -> Reply<Page>
    {
        try offload(extraByteCount: scan.byteCount) {
            try services.authorizer.withStablePermissions(of: self) { permissions throws(APIError) in
                var scan = scan
                let page = try step(&scan, permissions)
                return (scan, page)
            }
        }.flatMap { scan, page throws(APIError) in
            if let page { .now(page) } else { try runToCompletion(scan, step: step) }
        }
    }
}
