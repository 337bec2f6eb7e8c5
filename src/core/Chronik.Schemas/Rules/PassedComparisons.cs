namespace Chronik.Schemas;

/// <summary>
/// Caches the versions that a request has been found compatible with. If another change is written first, the request is decided again,
/// and need not repeat these comparisons.
/// </summary>
internal sealed class PassedComparisons
{
    private readonly HashSet<SchemaContent> _versions = new(ReferenceEqualityComparer.Instance);
    private object?[] _conditions = [];

    /// <summary>The set is emptied if the schema, one of its references, or the rules have changed.</summary>
    public HashSet<SchemaContent> For(Candidate candidate)
    {
        object?[] conditions = [candidate.Content, candidate.Config.Level, candidate.Config.Policy, .. candidate.Referenced];
        if (!conditions.SequenceEqual(_conditions)) _versions.Clear();
        _conditions = conditions;
        return _versions;
    }
}
