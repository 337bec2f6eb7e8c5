using System.CommandLine;
using Chronik.Admin;
using Chronik.Client;
using static Chronik.Cli.CommandException;

namespace Chronik.Cli;

/// <summary>The options of <c>chronik consume</c> that say which records are printed, and how.</summary>
internal sealed class PrintOptions
{
    private static readonly string[] Formats = [ValueFormats.Auto, .. ValueFormats.All];

    private readonly Option<string?> _filter = new("--filter")
    {
        Description = $"Only matching records: {RecordFilter.Forms}. -n counts the matches. A group also commits the other records",
        HelpName = "FILTER",
    };

    private readonly Option<string?> _layout = new("--format")
    {
        Description = $@"What to print for each record, such as '%o %k %v\n': {RecordLayout.Forms}",
        HelpName = "TEXT",
    };

    private readonly Option<string?> _keyFormat = new("--key-format")
    {
        Description = $"Decode keys, also for the filter: {string.Join(", ", Formats)}. auto and json use the schema registry",
        HelpName = "FORMAT",
    };

    private readonly Option<string?> _valueFormat = new("--value-format")
    {
        Description = "The same for values. Without it, programs get the bytes, and a terminal gets binary data as with auto",
        HelpName = "FORMAT",
    };

    private readonly Option<string?> _separator = new("--key-separator", "-K")
    {
        Description = @"Also print the key, followed by this text (\t is a tab)",
        HelpName = "TEXT",
    };

    private readonly Option<bool> _headers = new("--headers") { Description = "Also print the headers" };

    private readonly Option<bool> _timestamps = new("--timestamps")
    {
        Description = "Also print the time: local time in a terminal, UTC for programs",
    };

    private readonly Option<bool> _offsets = new("--offsets")
    {
        Description = "Also print partition and offset, after the topic if there are several",
    };

    public Option Filter => _filter;

    public IEnumerable<Option> All => [_filter, _layout, _keyFormat, _valueFormat, _separator, _headers, _timestamps, _offsets];

    /// <param name="maxRecords">How many records to print.</param>
    public RecordOutput OutputOf(Session session, SchemaLookup schemas, Progress progress, bool hasTopics, long maxRecords)
    {
        RecordPrinter printer = new(session.Terminal.Output, FormatOf(session, hasTopics));
        return new RecordOutput(printer, DecoderOf(session, schemas), FilterOf(session), progress, maxRecords, session.Terminal.Errors);
    }

    /// <exception cref="ClientException">The filter or a format is not understood.</exception>
    private ExplainedFilter FilterOf(Session session) => new(
        session.Get(_filter) ?? "", Chosen(session, _keyFormat) ?? ValueFormats.Auto, Chosen(session, _valueFormat) ?? ValueFormats.Auto);

    /// <summary>Decodes the parts that a person, a filter or a chosen format needs as JSON.</summary>
    private SchemaDecoder DecoderOf(Session session, SchemaLookup schemas)
    {
        bool isForPeople = session.Terminal.IsOutputRead && !session.IsJson;
        string? fallback = isForPeople || session.Get(_filter) is not null ? ValueFormats.Auto : null;
        if ((Chosen(session, _keyFormat) ?? Chosen(session, _valueFormat) ?? fallback) is not null) schemas.Expect();
        return new SchemaDecoder(schemas.Find, Chosen(session, _keyFormat) ?? fallback, Chosen(session, _valueFormat) ?? fallback);
    }

    /// <exception cref="CommandException">A format is not understood, or options contradict each other.</exception>
    private RecordFormat FormatOf(Session session, bool hasTopics)
    {
        RecordFormat format = new()
        {
            Layout = LayoutOf(session, hasTopics),
            HasTopics = hasTopics,
            KeyFormat = Chosen(session, _keyFormat),
            ValueFormat = Chosen(session, _valueFormat),
            IsForPeople = session.Terminal.IsOutputRead,
        };
        if (session.Get(_filter) is not null) return format;
        if (session.IsJson && (format.KeyFormat ?? format.ValueFormat) is not null)
            throw Usage("--json prints the bytes as they are: with it, --key-format and --value-format are only for --filter");
        if (format.KeyFormat is not null && format.Layout!.All(part => part.Kind != LayoutKind.Key))
            throw Usage("--key-format: no key is printed. Add -K, or %k in --format");
        if (format.ValueFormat is not null && format.Layout!.All(part => part.Kind != LayoutKind.Value))
            session.Terminal.Warn("--value-format has no effect without %v in --format");
        return format;
    }

    private static string? Chosen(Session session, Option<string?> option) =>
        session.Get(option) is { } name && !Formats.Contains(name)
            ? throw Usage($"{option.Name} {name}: must be one of {string.Join(", ", Formats)}")
            : session.Get(option);

    private List<LayoutPart>? LayoutOf(Session session, bool hasTopics)
    {
        if (session.IsJson && session.Get(_layout) is null) return null;
        List<LayoutPart> prefix = PartsBeforeValue(session, hasTopics);
        if (session.Get(_layout) is not { } text) return [.. prefix, new(LayoutKind.Value), LayoutPart.Of("\n")];
        if (session.IsJson || prefix.Count > 0)
            throw Usage("--format says all that is printed: leave out --json, -K, --headers, --timestamps and --offsets");
        return RecordLayout.Parse(text);
    }

    private List<LayoutPart> PartsBeforeValue(Session session, bool hasTopics)
    {
        List<LayoutKind> columns = [];
        if (session.Get(_timestamps)) columns.Add(LayoutKind.Time);
        if (session.Get(_offsets) && hasTopics) columns.Add(LayoutKind.Topic);
        if (session.Get(_offsets)) columns.AddRange([LayoutKind.Partition, LayoutKind.Offset]);
        if (session.Get(_headers)) columns.Add(LayoutKind.Headers);
        List<LayoutPart> parts = [.. columns.SelectMany(kind => (LayoutPart[])[new(kind), LayoutPart.Of("\t")])];
        if (session.Get(_separator) is { } between) parts.AddRange([new(LayoutKind.Key), LayoutPart.Of(Separator.Parse(between))]);
        return parts;
    }
}
