using System.Text.Json.Nodes;

namespace Chronik.Schemas;

/// <summary>Reads and changes the mode of a scope. <see cref="ConfigRules"/> describes the scopes.</summary>
internal static class ModeRules
{
    public const string Import = "IMPORT";
    private const string ReadWrite = "READWRITE";
    private const string Override = "READONLY_OVERRIDE"; // It wins over the modes of nearer scopes.

    private static readonly string[] Modes = [ReadWrite, "READONLY", Override, Import];

    public static string InEffect(RegistryImage image, string scope)
    {
        string[] modes = [.. ConfigRules.ScopesOf(scope).Select(image.Modes.GetValueOrDefault).OfType<string>()];
        return modes.Contains(Override) ? Override : modes.FirstOrDefault(ReadWrite);
    }

    public static void CheckWritable(RegistryImage image, string scope)
    {
        if (InEffect(image, scope) is ReadWrite or Import) return;
        throw new RegistryException(RegistryErrors.NotPermitted, $"{NameOf(scope)} is in read-only mode. Set the mode READWRITE first.");
    }

    public static string Get(RegistryImage image, string scope, bool inherits) => inherits || scope is "" || image.Modes.ContainsKey(scope)
        ? InEffect(image, scope)
        : throw new RegistryException(RegistryErrors.NoMode, $"Subject '{scope}' has no mode. Try defaultToGlobal=true.");

    public static string Parse(string? text) => Array.Find(Modes, mode => mode.Equals(text, StringComparison.OrdinalIgnoreCase))
        ?? throw new RegistryException(RegistryErrors.InvalidMode, $"Invalid mode '{text}'. Use one of {string.Join(", ", Modes)}.");

    public static RegistryChange<string> Set(RegistryImage image, string scope, string mode, bool isForced)
    {
        Subjects.CheckName(scope, mayBeContext: true);
        SubjectName name = SubjectName.Parse(scope);
        IEnumerable<StoredSchema> versions = name.Name is "" ? image.InContext(name.Context) : image.Versions(scope);
        bool startsImport = mode == Import && InEffect(image, scope) != Import;
        if (startsImport && !isForced && versions.Any(version => !version.IsDeleted))
            throw new RegistryException(RegistryErrors.NotPermitted, $"{NameOf(scope)} has schemas. To import anyway, add force=true.");
        JsonObject value = new JsonObject().Put("subject", scope is "" ? null : scope).Put("mode", mode);
        return new ChangeWriter(image).Put(new RecordKey(RecordKey.Mode, scope), value).ToChange(mode);
    }

    /// <summary>Answers with the mode that the scope had.</summary>
    /// <param name="isRecursive">For a context: the modes of its subjects go, too.</param>
    public static RegistryChange<string> Delete(RegistryImage image, string scope, bool isRecursive)
    {
        SubjectName name = SubjectName.Parse(scope);
        string[] scopes = image.Modes.ContainsKey(scope) ? [scope] : [];
        if (isRecursive && name.Name is "") scopes = [.. image.Modes.Keys.Where(key => SubjectName.Parse(key).Context == name.Context)];
        if (scopes.Length == 0 && scope is not "") throw RegistryErrors.NoSubject(scope);
        ChangeWriter change = new(image);
        foreach (string key in scopes) change.Remove(new RecordKey(RecordKey.Mode, key));
        return change.ToChange(InEffect(image, scope));
    }

    private static string NameOf(string scope) => scope is "" ? "The registry" : $"Subject '{scope}'";
}
