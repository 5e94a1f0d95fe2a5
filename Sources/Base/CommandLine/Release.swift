/// The release that this program is.
package enum Release {
    package static let version = "0.10.0"
}
