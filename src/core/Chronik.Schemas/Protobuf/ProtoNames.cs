namespace Chronik.Schemas;

/// <summary>The declarations that a file can name: its own, those of its imports, and what these import in public.</summary>
/// <remarks><c>user</c> is the declaration in which a name is written. A file's <c>Name</c> is its package.</remarks>
internal sealed class ProtoNames
{
    private static readonly HashSet<string> Keywords =
        ["optional", "required", "repeated", "group", "message", "enum", "extend", "extensions", "reserved", "oneof", "option", "stream"];

    private readonly Package _rootPackage = new();
    private readonly ProtoScope _package;
    private ILookup<(string, int), ProtoField>? _extensions;

    public ProtoNames(ProtoFile file)
    {
        _package = Add(file);
        Queue<ProtoFile> pending = new(file.Imported.OrderBy(each => each.Key, StringComparer.Ordinal).Select(each => each.Value));
        while (pending.TryDequeue(out ProtoFile? next))
        {
            if (Files.Contains(next)) continue;
            Add(next);
            foreach (ProtoFile import in next.PublicImports) pending.Enqueue(import);
        }
    }

    public HashSet<ProtoFile> Files { get; } = [];

    /// <summary>Looks for a name in the scopes around <c>user</c>, innermost first. Without a user, the name must be a full name.</summary>
    public ProtoNode? Find(string name, ProtoNode? user, bool isExtension = false)
    {
        string[] parts = name.TrimStart('.').Split('.');
        ProtoNode innermost = user is null || name.StartsWith('.') ? _rootPackage : user;
        for (ProtoNode? scope = innermost; scope is not null; scope = scope.Parent)
        {
            if (scope is ProtoFile) scope = _package;
            // For a dotted name, the search ends in the first scope in which its first part names a type or a package.
            ProtoNode? found = Member(scope, parts[0]);
            if (parts.Length > 1 && found is not (ProtoScope or ProtoEnum)) continue;
            found = parts.Skip(1).Aggregate(found, Member);
            bool isWanted = isExtension ? found is ProtoField { ExtendeeName: not null } : found is ProtoMessage or ProtoEnum;
            if (isWanted) return found;
            if (parts.Length > 1) break;
        }

        return null;
    }

    public ProtoMessage ResolveMessage(string name, ProtoNode user) =>
        Find(name, user) as ProtoMessage ?? throw user.Invalid($"The message '{ProtoLimits.Excerpt(name)}' is not declared or imported.");

    // The key is the message's name, because a reference may bring its own copy of descriptor.proto.
    public ProtoField? Extension(ProtoMessage type, int number)
    {
        _extensions ??= Files.SelectMany(file => file.Nodes).OfType<ProtoScope>().SelectMany(scope => scope.Extensions)
            .ToLookup(field => (field.Extendee!.FullName, field.Number));
        return _extensions[(type.FullName, number)].FirstOrDefault();
    }

    /// <summary>A short name that finds a declaration. Descriptors do not tell how the author spelled it.</summary>
    public string ShortNameOf(ProtoNode target, ProtoNode user)
    {
        if (target.Root.Name == user.Root.Name)
        {
            if (Finds(target.Name)) return target.Name;
            if (Finds(target.LocalName)) return target.LocalName;
        }

        return Finds(target.FullName) ? target.FullName : $".{target.FullName}";

        bool Finds(string name) =>
            !Keywords.Contains(name) && ProtoScalars.TypeOf(name) == ProtoType.Unresolved
                && Find(name, user, target is ProtoField) == target;
    }

    private static ProtoNode? Member(ProtoNode? scope, string name) => (scope as ProtoScope)?.Members.GetValueOrDefault(name);

    private Package Add(ProtoFile file)
    {
        Files.Add(file);
        Package package = _rootPackage;
        foreach (string part in file.Name.Split('.', StringSplitOptions.RemoveEmptyEntries))
        {
            package.Members.TryAdd(part, new Package { Parent = package });
            package = package.Members[part] as Package ?? throw package.Members[part].Invalid("A package has the same name.");
        }

        foreach ((string name, ProtoNode member) in file.Members) package.Members.TryAdd(name, member);
        return package;
    }

    private sealed class Package : ProtoScope;
}
