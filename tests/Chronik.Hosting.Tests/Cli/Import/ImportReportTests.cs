using Chronik.Admin;

namespace Chronik.Cli.Tests;

public sealed class ImportReportTests
{
    [Theory]
    [InlineData(false, "waiting for leaders")]
    [InlineData(true, "new partitions are refused")]
    public void An_unknown_lag_is_shown_with_its_cause(bool isGrowthRefused, string cause)
    {
        using UserShell shell = new();
        StringWriter errors = new();
        using Terminal terminal = shell.NewTerminal(Stream.Null, Stream.Null, errors);
        CommonOptions common = new(terminal);
        using Session session = new(CommandTree.Create(terminal, common).Parse("import run"), common, terminal, CancellationToken.None);
        using ImportReport report = new(session);

        report.Progressed(new ImportProgress(Topics: 1, Bytes: 0, Lag: null, Problem: null, isGrowthRefused));

        Assert.EndsWith($"; {cause}", errors.ToString().TrimEnd(), StringComparison.Ordinal);
    }
}
