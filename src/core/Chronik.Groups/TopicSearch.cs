using Chronik.Model;

namespace Chronik.Groups;

/// <summary>
/// Asks which topics match a group's expressions. To match thousands of names takes time, so the caller runs <see cref="Find"/> elsewhere,
/// and reports the result with <see cref="GroupCoordinator.Found"/>.
/// </summary>
internal sealed class TopicSearch
{
    private readonly ITopicCatalogue _topics;
    private readonly Func<string, bool>? _maySee;

    internal TopicSearch(string groupId, NameList expressions, ITopicCatalogue topics, Func<string, bool>? maySee)
    {
        GroupId = groupId;
        Expressions = expressions;
        _topics = topics;
        _maySee = maySee;
    }

    internal string GroupId { get; }

    internal NameList Expressions { get; }

    internal Dictionary<string, NameList> Results { get; } = [];

    internal bool Covers(ITopicCatalogue? topics) => ReferenceEquals(_topics, topics);

    /// <summary>Runs once, on any thread.</summary>
    public TopicSearch Find()
    {
        foreach (string expression in Expressions)
        {
            NameList found = TopicExpression.Match(expression, _topics.TopicNames);
            Results[expression] = _maySee is null ? found : NameList.From(found.Where(_maySee));
        }

        return this;
    }
}
