namespace Chronik.Model;

/// <summary>
/// Levels of the formats for messages, metadata and files. A cluster has one level (the feature <see cref="Name"/>, KIP-584), and all its
/// nodes can read what others write at this level.
/// </summary>
/// <remarks>
/// A node runs at two levels: that of the last release, and its own. It writes a new format only at <see cref="Newest"/>, and reads the
/// stored formats of all releases. docs/decisions/levels.md has the rules.
/// </remarks>
internal static class FeatureLevel
{
    /// <summary>The name of the feature for clients and operators.</summary>
    public const string Name = "chronik.level";

    /// <summary>Stands for data that names no level.</summary>
    public const int None = 1;

    /// <summary>The level of the last release. A node raises older data to it before it works.</summary>
    public const int Oldest = 8;

    public const int Newest = 9;
}
