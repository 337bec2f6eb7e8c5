using Chronik.Model;

namespace Chronik.Metadata;

/// <summary>
/// The range of levels (<see cref="FeatureLevel"/>) that a broker supports. Two brokers can work together if their ranges overlap. Each
/// broker must support its cluster's level.
/// </summary>
internal readonly record struct ProtocolVersions(int Min, int Max)
{
    public static readonly ProtocolVersions First = new(1, 1);

    public static readonly ProtocolVersions Current = new(FeatureLevel.Oldest, FeatureLevel.Newest);

    public bool Overlaps(ProtocolVersions other) => Min <= other.Max && other.Min <= Max;

    public bool Includes(int level) => Min <= level && level <= Max;

    public override string ToString() => Min == Max ? $"{Min}" : $"{Min} to {Max}";
}
