/// The version of this program.
package enum Release {
    package static let version = "0.10.0"
}
