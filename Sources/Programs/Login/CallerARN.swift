internal import Encodings

/// Returns the ARN that `whoami`, errors and the audit trail show for a profile's `login_session`. That value also has
/// the region, which gives each region its own cache file.
func callerARN(ofSession session: String) -> String { ARN(session)?.inRegion("") ?? session }
