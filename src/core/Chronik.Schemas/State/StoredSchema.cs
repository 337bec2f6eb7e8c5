namespace Chronik.Schemas;

/// <summary>A version of a subject.</summary>
/// <param name="Subject">With its context, unless that is the default one.</param>
/// <param name="IsDeleted">True after a soft delete.</param>
internal sealed record StoredSchema(string Subject, int Version, int Id, Guid Guid, SchemaContent Content, bool IsDeleted = false)
{
    /// <summary>Stands for a subject's highest version, in requests and references.</summary>
    public const int LatestVersion = -1;

    public string Context => SubjectName.Parse(Subject).Context;

    public SchemaType Type => Content.Type;

    public string Text => Content.Text;

    public IReadOnlyList<SchemaReference> References => Content.References;
}
