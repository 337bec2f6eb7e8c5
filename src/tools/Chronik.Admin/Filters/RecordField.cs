using System.Text;
using Chronik.Client;

namespace Chronik.Admin;

/// <summary>A field of the key or the value, or a header.</summary>
/// <param name="Name">As the user has written it.</param>
/// <param name="Path">For a header, one step with its name.</param>
internal sealed record RecordField(string Name, FilterSubject Subject, FilterStep[] Path)
{
    /// <summary>The same for all spellings of a field.</summary>
    public string Id { get; } = $"{Subject}{string.Concat(Path.Select(IdOf))}";

    /// <exception cref="ClientException">The text names no field.</exception>
    public static RecordField Parse(string name)
    {
        (FilterSubject subject, FilterStep[] path) = FilterPath.Parse(name, (_, _) => Refuse());
        return path.Length > 0 ? new RecordField(name, subject, path) : throw Refuse();

        ClientException Refuse() =>
            new($"{name} is not a field, such as customer.id, items[0].sku, key.id or header.source") { IsMisuse = true };
    }

    private static string IdOf(FilterStep step) => step.Name is { } name ? $"\0{Encoding.UTF8.GetString(name)}" : $"\0[{step.Index}]";
}
