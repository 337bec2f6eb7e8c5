namespace Chronik.Schemas;

/// <summary>The versions that one request is compatible with. A request is decided again after each change that comes first.</summary>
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
