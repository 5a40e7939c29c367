import java.sql.DriverManager;

public class Jdbc {
    public static void main(String[] arguments) throws Exception {
        var given = System.getenv();
        var url = "jdbc:postgresql://" + given.get("PGHOST") + ":" + given.get("PGPORT") + "/" + given.get("PGDATABASE");
        var connection = DriverManager.getConnection(url, given.get("PGUSER"), given.get("PGPASSWORD"));
        var statement = connection.prepareStatement(given.get("STATEMENT").replace("$1", "?"));
        for (int number = 0;; number++) {
            connection.setAutoCommit(number % 2 == 0);
            statement.setInt(1, number);
            var answer = statement.executeQuery();
            if (!answer.next() || answer.getInt(1) != number) throw new AssertionError("another number came back");
            if (!connection.getAutoCommit()) connection.commit();
            System.out.println(number);
            Thread.sleep(30);
        }
    }
}
