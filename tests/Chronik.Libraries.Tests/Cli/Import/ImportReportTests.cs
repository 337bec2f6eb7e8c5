using Chronik.Admin;

namespace Chronik.Cli.Tests;

public sealed class ImportReportTests
{
    [Theory]
    [InlineData(false, "waiting for leaders")]
    [InlineData(true, "new partitions are refused")]
    public void An_unknown_lag_is_shown_with_its_cause(bool isGrowthRefused, string cause) =>
        AssertShown(new ImportProgress(Topics: 1, Bytes: 0, Lag: null, Problem: null, isGrowthRefused), cause);

    [Theory]
    [InlineData(0, false, "caught up")]
    [InlineData(3, false, "caught up, but for 3 offsets behind open transactions")]
    [InlineData(1001, true, "1,001 offsets behind, because orders-2 has an open transaction at the source")]
    public void Offsets_behind_an_open_transaction_are_shown(long offsets, bool isLong, string outlook)
    {
        ImportProgress progress = new(Topics: 1, Bytes: 0, Lag: 0, Problem: null, IsGrowthRefused: false);
        AssertShown(progress with { HeldOffsets = offsets, Held = isLong ? new("orders", 2) : null }, outlook);
    }

    private static void AssertShown(ImportProgress progress, string outlook)
    {
        using UserShell shell = new();
        StringWriter errors = new();
        using Terminal terminal = shell.NewTerminal(Stream.Null, Stream.Null, errors);
        CommonOptions common = new(terminal);
        using Session session = new(CommandTree.Create(terminal, common).Parse("import run"), common, terminal, CancellationToken.None);
        using ImportReport report = new(session);

        report.Progressed(progress);

        Assert.EndsWith($"; {outlook}", errors.ToString().TrimEnd(), StringComparison.Ordinal);
    }
}
