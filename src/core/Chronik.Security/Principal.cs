namespace Chronik.Security;

/// <summary>The identity of a client.</summary>
public sealed record Principal
{
    /// <summary>The type of every principal that the broker makes.</summary>
    public const string UserType = "User";

    /// <summary>A client that did not log in.</summary>
    public static readonly Principal Anonymous = OfUser("ANONYMOUS");

    public Principal(string type, string name)
    {
        Type = type;
        Name = name;
        Text = $"{type}:{name}";
    }

    public string Type { get; }

    public string Name { get; }

    /// <summary>The principal as ACLs and <c>super.users</c> name it: <c>User:alice</c>.</summary>
    public string Text { get; }

    public static Principal OfUser(string name) => new(UserType, name);

    /// <summary>Reads <c>User:alice</c>; the name may contain colons. Null when there is none.</summary>
    public static Principal? TryParse(string text)
    {
        int colon = text.IndexOf(':');
        return colon < 0 ? null : new Principal(text[..colon], text[(colon + 1)..]);
    }

    /// <summary>Reads <c>User:alice</c>; the name may contain colons.</summary>
    public static Principal Parse(string text) => TryParse(text)
        ?? throw new FormatException($"expected a string in format principalType:principalName but got {text}");

    /// <inheritdoc/>
    public override string ToString() => Text;
}
