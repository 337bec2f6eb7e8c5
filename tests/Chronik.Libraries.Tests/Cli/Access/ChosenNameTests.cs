namespace Chronik.Cli.Tests;

[Collection(SecuredBroker.Name)]
public sealed class ChosenNameTests(SecuredFixture broker)
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_groups_id_stays_text_in_one_cell(bool isPerson)
    {
        const string Name = "x\e[31m\nrow\tcell\u009b\u202e";
        const string Shown = @"x\x1b[31m\x0arow\x09cell\x9b\u202e";
        await broker.RunAsync("topic create named");
        await broker.OutputAsync($"group reset {Name} --topic named --to end --kind consumer --execute");
        Assert.Contains(Shown, (await broker.RunAsync("group list", isPerson: isPerson)).Output);
        Assert.Contains(Shown, await broker.OutputAsync($"group delete {Name}"));
        Assert.Contains(Shown, (await broker.RunAsync($"group describe {Name}", isPerson: isPerson)).Errors);
    }

    [Fact]
    public async Task No_text_for_people_has_a_command_for_the_terminal()
    {
        MemoryStream output = new();
        StringWriter errors = new();
        using (Terminal terminal = new(Stream.Null, output, errors) { IsOutputRead = true })
        {
            await terminal.Errors.WriteLineAsync("a\e[2J\rb\n\tc");
            await terminal.Text.WriteLineAsync("\a");
        }

        Assert.Equal("a\\x1b[2J\\x0db\n\tc\n", errors.ToString());
        Assert.Equal("\\x07\n"u8.ToArray(), output.ToArray());
    }
}
