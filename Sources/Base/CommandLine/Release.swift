/// The version of this program.
package enum Release {
    package static let version = "0.14.0"

    /// The warning of a build that must not ship; nil in the optimized build. Scripts search it for "quick build".
    package static var quickBuildNotice: String? {
        #if CONCLAVE_QUICK_BUILD
            "This is a quick build, unoptimized and not for production: './Cluster/up --release' makes the optimized one."
        #else
            nil
        #endif
    }
}
