namespace Chronik.Schemas;

/// <summary>
/// A subject and its context: :.dev:orders-value is orders-value in .dev. An empty name stands for the context itself, and in the default
/// context for the whole registry.
/// </summary>
internal readonly record struct SubjectName(string Context, string Name)
{
    public const string DefaultContext = ".";

    /// <summary>A context that has no subjects, only settings for all others.</summary>
    public const string GlobalContext = ".__GLOBAL";

    /// <summary>In a search, the prefix that stands for every context.</summary>
    public const string AnyContext = ":*:";

    /// <param name="context">The context of a subject that names none.</param>
    public static SubjectName Parse(string subject, string context = DefaultContext)
    {
        if (!subject.StartsWith(":.", StringComparison.Ordinal)) return new SubjectName(context, subject);
        int end = subject.IndexOf(':', 1);
        return end < 0 ? new SubjectName(subject[1..], "") : new SubjectName(subject[1..end], subject[(end + 1)..]);
    }

    /// <summary>The one spelling under which a subject is stored.</summary>
    public static string Qualify(string subject, string context = DefaultContext) => Parse(subject, context).ToString();

    public override string ToString()
    {
        bool isPlain = Context == DefaultContext && !Name.StartsWith(":.", StringComparison.Ordinal);
        return isPlain ? Name : $":{Context}:{Name}";
    }
}
