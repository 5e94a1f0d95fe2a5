/// Returns the ARN that `whoami`, errors and the audit trail show for a profile's `login_session`. That value also has
/// the region, which gives each region its own cache file.
func callerARN(ofSession session: String) -> String {
    var fields = session.split(separator: ":", omittingEmptySubsequences: false)
    if fields.count > 3 { fields[3] = "" }
    return fields.joined(separator: ":")
}
