package import State

extension Call {
    package typealias ScanStep<Index: NameIndex, Page> =
        @Sendable (inout NameScan<Index>, CallerPermissions) throws(APIError) -> Page?

    /// Runs a name scan that sees everything acknowledged before this call. It runs off the event loop, in steps, so
    /// that other calls can run in between.
    ///
    /// - Parameter folder: The prefix that an empty result would present as empty, which ``items`` may refuse. Nil if
    ///   the result makes no such claim.
    /// - Parameter step: Advances the scan for a caller with these permissions, and returns the page once the scan is
    ///   done. A step is repeated if the permissions change meanwhile, since it may have seen data that is newer.
    package func search<Index, Page: Sendable>(
        _ scan: NameScan<Index>, of folder: String?, step: @escaping ScanStep<Index, Page>
    )
        throws(APIError) -> Reply<Page>
    {
        try waitUntilVisible().flatMap { _ throws(APIError) in try runToCompletion(scan, folder, step: step) }
    }

    private func runToCompletion<Index, Page: Sendable>(
        _ scan: NameScan<Index>, _ folder: String?, step: @escaping ScanStep<Index, Page>
    )
        throws(APIError) -> Reply<Page>
    {
        try offload(extraByteCount: scan.byteCount) {
            try services.authorizer.withStablePermissions(of: self) { permissions throws(APIError) in
                var scan = scan
                let page = try step(&scan, permissions)
                return (scan, page)
            }
        }.flatMap { scan, page throws(APIError) in
            guard let page else { return try runToCompletion(scan, folder, step: step) }
            if scan.isEmptyFirstPage, let folder { try items.checkEmptyPage(of: Index.itemKind, under: folder) }
            return .now(page)
        }
    }
}
