#include "gateway/protocol/batch.h"

#include <utility>

namespace pgherd::gateway {
namespace {

Batch::Row read_row(Fields fields) {
    Batch::Row row;
    for (std::size_t left = fields.int16(); left > 0 && fields.ok(); --left) row.emplace_back(fields.value());
    return row;
}

TypeList read_parameter_types(Fields fields) {
    TypeList types;
    for (std::size_t left = fields.int16(); left > 0 && fields.ok(); --left) types.push_back(fields.int32());
    return types;
}

TypeList read_result_types(Fields fields) {
    TypeList types;
    for (std::size_t left = fields.int16(); left > 0 && fields.ok(); --left) {
        fields.text();    // the column's name
        fields.bytes(6);  // its table and number
        types.push_back(fields.int32());
        fields.bytes(8);  // its size, modifier and format
    }
    return types;
}

}  // namespace

Batch& Batch::parse(std::string_view name, std::string_view sql, const TypeList& types) {
    Body body;
    body.text(name).text(sql).int16(types.size());
    for (const std::uint32_t type : types) body.int32(type);
    request_ += body.message('P');
    return *this;
}

Batch& Batch::execute(std::string_view name, const std::vector<std::string>& parameters) {
    Body bind;
    bind.text("").text(name).int16(0).int16(parameters.size());
    for (const std::string& value : parameters) bind.int32(value.size()).bytes(value);
    request_ += bind.int16(0).message('B');
    request_ += Body().text("").int32(0).message('E');
    return *this;
}

Batch& Batch::describe(std::string_view name) {
    request_ += Body().byte('S').text(name).message('D');
    return *this;
}

Batch& Batch::close(std::string_view name) {
    request_ += Body().byte('S').text(name).message('C');
    return *this;
}

Batch& Batch::end_step() {
    request_ += Body().message('S');
    steps_.emplace_back();
    return *this;
}

Batch& Batch::command(std::string_view sql, const std::vector<std::string>& parameters) {
    return close(kOwnStatement).parse(kOwnStatement, sql).execute(kOwnStatement, parameters);
}

Batch& Batch::begin(const std::vector<std::string>& settings) {
    in_transaction_ = !settings.empty();
    if (in_transaction_) command("BEGIN");
    for (const std::string& setting : settings) command("SET LOCAL " + setting);
    return *this;
}

Batch& Batch::finish() {
    end_step();
    if (std::exchange(in_transaction_, false)) command("ROLLBACK");
    return close(kOwnStatement).end_step();
}

Outcome<void> Batch::take(const Message& message) {
    if (complete()) return refuse(errcode::kProtocolViolation, "unexpected message from the server");
    Step& step = steps_[finished_];
    Fields fields(message.body);
    switch (message.type) {
        case 'A': notifications_ += Body().bytes(message.body).message('A'); break;
        case 'D': step.rows.push_back(read_row(fields)); break;
        case 't': step.parameter_types = read_parameter_types(fields); break;
        case 'T': step.result_types = read_result_types(fields); break;
        case 'Z': ++finished_; break;
        case 'S': {
            const std::string name(fields.text());
            parameters_[name] = fields.text();
            break;
        }
        case 'E':
            step.error = read_notice(message.body);
            if (step.error->fatal) return std::unexpected(*step.error);
            break;
        default: break;
    }
    return {};
}

std::string array_literal(const std::vector<std::string>& elements) {
    std::string text = "{";
    for (const std::string& element : elements) {
        text += text.size() > 1 ? ",\"" : "\"";
        for (const char c : element) {
            if (c == '"' || c == '\\') text += '\\';
            text += c;
        }
        text += '"';
    }
    return text + '}';
}

}  // namespace pgherd::gateway
